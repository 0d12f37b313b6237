/** A container's processes as the real machine sees them, with either containerizer and on any test host. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import type { ContainerStatus } from '../../../../src/domain/monitoring/status.ts';

export function containerProcesses(container: ContainerStatus | undefined): readonly number[] {
  const id = container?.containerId ?? '';
  assert.match(id, /^[\da-f-]{32,}$/, 'a container id');
  const pids = readdirSync('/proc').filter((entry) => /^\d+$/.test(entry) && readIfAlive(`/proc/${entry}/cgroup`).includes(id));
  assert.notEqual(pids.length, 0, `no process is in the cgroup of ${id}`);
  return pids.map(Number);
}

export function killAll(pids: readonly number[]): void {
  for (const pid of pids)
    try {
      process.kill(pid, 'SIGKILL');
    } catch {
      // It died with the container's init.
    }
}

/** Reads a file in /proc/PID. */
export function readIfAlive(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
