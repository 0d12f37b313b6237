/** The daemon's CPU and memory use in a healthy cluster: idle, and while containers are killed and replaced. */
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { regent, withCluster } from './own-cluster.ts';
import type { Row } from './run.ts';

const settleMs = 30_000;
const sampleMs = 60_000;
const kills = 5;

export default function measure(): Promise<readonly Row[]> {
  return withCluster(async ({ name }) => {
    const { pid } = JSON.parse(regent('status', '--name', name, '--json')) as { pid: number };
    await pause(settleMs);
    const idle = await percentDuring(pid, () => pause(sampleMs));
    const idleMb = residentMb(pid);
    const busy = await percentDuring(pid, () => regent('chaos', 'kill-follower', '--name', name, '--count', String(kills), '--quiet'));
    return [
      { what: 'processor, idle', measured: `${idle.toFixed(1)} % of a core`, figure: ['daemon.cpu', idle] },
      { what: 'resident memory', measured: `${Math.round(idleMb)} MB`, figure: ['daemon.memory', idleMb] },
      { what: `processor, ${kills} containers killed in a row`, measured: `${busy.toFixed(1)} % of a core` },
      { what: 'resident memory after that', measured: `${Math.round(residentMb(pid))} MB` },
    ];
  });
}

async function percentDuring(pid: number, run: () => unknown): Promise<number> {
  const before = ticksOf(pid);
  const beganMs = performance.now();
  await run();
  // A tick is 10 ms (utime and stime in proc(5)).
  return ((ticksOf(pid) - before) * 10 * 100) / (performance.now() - beganMs);
}

function residentMb(pid: number): number {
  return (Number(/^VmRSS:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) * 1024) / 1e6;
}

function ticksOf(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return Number(fields[11]) + Number(fields[12]);
}
