/** The journey's short cases of daily operation. The `rig` suite has the other cases of each topic. */
import assert from 'node:assert/strict';
import { chownSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, test } from 'node:test';
import type { Job } from '../../../src/domain/jobs/job.ts';
import type { LostVariable } from '../../../src/domain/jupyter/kernels.ts';
import type { ClusterStatus } from '../../../src/domain/monitoring/status.ts';
import { readStatusOf } from '../../../src/modes/local/access/api.ts';
import { until } from '../../support/deadline.ts';
import { writeNotebook } from '../../support/job-notebooks.ts';
import { asUser, docker, eventually, idOf, members, succeeds } from '../rig/lifecycle/etcd-client.ts';
import { assertRecoveredFrom, endEtcd, killEtcd, loseQuorum } from '../rig/lifecycle/last-copy.ts';
import { apiChangeTests } from '../rig/operations/api-changes.ts';
import { fileOperationTests } from '../rig/operations/file-operations.ts';
import { jobTests } from '../rig/operations/jobs.ts';
import { typeInTerminal } from '../rig/terminal.ts';
import { listen, name, regent } from '../rig/test-cluster.ts';
import { assertDataKept, assertNoRequestFails, folderOwner, notebookFolder, openJupyter } from './cluster.ts';

export function scheduledJobTests(): void {
  // The first due time approaches during the test of a manual run.
  before(async () => {
    await asUser(writeNotebook('tick.ipynb', 'n = max(1, 2)', 'print(n * 7)'));
    await regent('jobs add', 'tick.ipynb', '--param', 'n=3');
    await regent('jobs edit', 'tick', '--schedule', '* * * * *', '--param', 'n=6');
  });

  jobTests();

  test('an edited schedule starts a run with the edited parameter, and another edit keeps that run', async (t) => {
    t.after(() => regent('jobs pause', 'tick'));
    const succeeded = async () =>
      (JSON.parse(await regent('jobs show', 'tick', '--json')) as { job: Job }).job.runs.find(({ status }) => status === 'succeeded');
    const { result } = await until('a scheduled run succeeds', succeeded, 90_000, 2_000);
    const { job } = JSON.parse(await regent('jobs edit', 'tick', '--no-schedule', '--unset-param', 'n', '--json')) as { job: Job };
    assert.deepEqual([job.nextMs, job.parameters, job.runs.some((run) => run.result === result)], [null, {}, true]);
    assert.match(await asUser(`cd /shared/notebooks; cat ${result}`), /"42\\n"/);
    const report = await fetch(`http://${listen}/reports/tick`, { headers: { authorization: `token ${await regent('token')}` } });
    assert.match(report.headers.get('content-security-policy') ?? '', /^sandbox /);
    assert.ok((await report.text()).includes('<pre>42\n'));
  });
}

export function applyTests(): void {
  apiChangeTests();

  test('a new memory limit waits for a program in a terminal, and reaches every container without a failed request', async () => {
    await using jupyter = await openJupyter();
    const id = await jupyter.startKernel();
    await jupyter.runInKernel(id, 'kept = [42]; log = open("/tmp/log", "w")');
    const program = 'sh -c "until [ -e ~/go ]; do sleep 1; done"; echo finished >~/result; exit';
    const terminal = await typeInTerminal(jupyter, program);
    await assertNoRequestFails(async () => {
      const applying = regent('apply', '--mem', '1100', '--json');
      const isNamed = ({ kernelWait }: ClusterStatus): boolean => kernelWait?.kernels.includes(`sleep in terminal ${terminal}`) === true;
      await until('the status names the program', async () => isNamed(await readStatusOf(name)), 300_000, 250);
      await asUser('touch /shared/home/go');
      const { lostVariables } = JSON.parse(await applying) as { lostVariables: LostVariable[] };
      const kernel = `kernel ${id}`;
      const own = lostVariables.filter((variable) => variable.kernel === kernel);
      assert.deepEqual(own, [{ kernel, name: 'log', reason: 'it holds a file' }]);
    });
    assert.match(await jupyter.runInKernel(id, 'print(kept)'), /^\[42\]$/m);
    assert.equal(await asUser('cat /shared/home/result'), 'finished');
    await jupyter.stopKernel(id);
    const limits = await succeeds(docker('inspect', '--format', '{{.HostConfig.Memory}}', ...(await members()).map(idOf)));
    assert.deepEqual(limits.split('\n').map(Number), Array(3).fill(1100 * 2 ** 20));
    await assertDataKept();
  });
}

export function quorumLossTests(): void {
  test('after the loss of two containers and a crash of the last etcd, the cluster waits for `recover`, and then has its data', async () => {
    const loss = await loseQuorum('kept', 2);
    const isWaiting = async (): Promise<boolean> => (await regent('status', '--json')).includes('quorumLost.awaitingOperator');
    await eventually('the cluster waits for the operator', isWaiting);
    await endEtcd(loss.survivor, killEtcd);
    await assertRecoveredFrom(loss, 'kept');
    await assertDataKept();
    await using jupyter = await openJupyter();
    await jupyter.assertCellRuns();
  });
}

export function notebookDirTests(): void {
  test("a job reads the host's file and writes to the folder as its owner, and C1 to C9 hold", async () => {
    const input = join(notebookFolder, 'in.txt');
    writeFileSync(input, 'from the host');
    chownSync(input, folderOwner, statSync(notebookFolder).gid);
    await asUser(writeNotebook('copy.ipynb', 'import shutil; shutil.copy("in.txt", "out.txt")'));
    await regent('jobs add', join(notebookFolder, 'copy.ipynb'));
    await regent('jobs run', 'copy', '--wait');
    const output = join(notebookFolder, 'out.txt');
    assert.deepEqual([readFileSync(output, 'utf8'), statSync(output).uid], ['from the host', folderOwner]);
    assert.match(await regent('verify'), /C9/);
  });

  fileOperationTests();
}
