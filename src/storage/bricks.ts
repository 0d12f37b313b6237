/** Probes GlusterFS bricks directly, because `gluster volume status` blocks while a peer is unreachable. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const volume = 'share';
export const glusterdPort = 24_007;

/** The pid and port of a running brick. @param runFolder the folder that glusterd sees as /run */
export function brickProcess(runFolder: string, brick: string): { readonly pid: number; readonly port: number } | undefined {
  for (const pidFile of globSync(join(runFolder, 'gluster/vols', volume, '*.pid'))) {
    try {
      const pid = Number(readFileSync(pidFile, 'utf8'));
      const args = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
      // The kernel still accepts connections for a stopped process.
      const isStopped = /^State:\tT/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
      if (args.includes(brick) && !isStopped) return { pid, port: Number(args[args.indexOf('--brick-port') + 1]) };
    } catch {
      // The process has exited.
    }
  }
  return undefined;
}

/** Counts the online bricks in the output of `gluster volume status --xml`, which also lists self-heal daemons as nodes. */
export function countOnlineBricks(statusXml: string): number {
  return statusXml.split('<node>').filter((node) => node.includes('<path>/') && node.includes('<status>1</status>')).length;
}
