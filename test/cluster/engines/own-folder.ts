/** The notebook folder is a mount inside a container's volume, which each containerizer passes on in its own way. */
import assert from 'node:assert/strict';
import { chownSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../support/deadline.ts';
import { writeNotebook } from '../../support/job-notebooks.ts';
import { name, regent } from '../rig/test-cluster.ts';

const owner = 41234;
const folder = mkdtempSync('/var/tmp/regent-test-');
chownSync(folder, owner, owner);
process.on('exit', () => rmSync(folder, { recursive: true, force: true }));

export const ownFolderOptions = ['--notebook-dir', folder, '--logins'];

export function ownFolderTests(): void {
  test("after a failover, a job writes to the host's folder as its owner, and C1 to C9 hold with logins", async () => {
    await regent('ssh', `${name}-0`, '--', writeNotebook('report.ipynb', 'open("out.txt", "w").write("from a job")'));
    await regent('chaos', 'kill-leader');
    await regent('jobs add', 'report.ipynb', '--schedule', '0 6 29 2 *');
    await regent('jobs run', 'report');
    const hasSucceeded = async () => JSON.parse(await regent('jobs show', 'report', '--json')).job.runs[0].status === 'succeeded';
    await until('the run succeeds', hasSucceeded, 60_000, 500);
    const file = join(folder, 'out.txt');
    assert.deepEqual([readFileSync(file, 'utf8'), statSync(file).uid], ['from a job', owner]);
    assert.match(await regent('verify'), /C9/);
  });
}
