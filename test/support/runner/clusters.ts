/** Removes the local clusters that an interrupted run has left. Test hosts remove themselves when their test's process exits. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { clusterPaths } from '../../../src/modes/local/description.ts';
import { tryCommand } from '../../../src/util/process.ts';

const main = join(import.meta.dirname, '../../../src/bin/regent.ts');

/** @param list the file that `clusterName` appends to */
export async function removeClusters(list: string, log: (line: string) => void): Promise<void> {
  for (const name of new Set(readFileSync(list, 'utf8').match(/.+/g))) {
    const { run, state } = clusterPaths(name);
    if (!existsSync(run) && !existsSync(state)) continue;
    log(`removing the cluster ${name} …`);
    const down = [main, 'down', '--name', name, '--purge', '--force', '--quiet'];
    // In its own session, so that a second Ctrl-C does not reach it.
    const { exitCode, stderr } = await tryCommand('setsid', ['--wait', process.execPath, ...down], { timeoutMs: 300_000 });
    if (exitCode !== 0) log(`cannot remove the cluster ${name}: ${stderr.trim()}`);
  }
}
