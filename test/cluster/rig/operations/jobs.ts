/** Scheduled jobs through the command line. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiClient } from '../../../../src/api/client.ts';
import { jobRoutes } from '../../../../src/api/routes/jobs.ts';
import type { JobRun } from '../../../../src/domain/jobs/job.ts';
import { readClusterFiles, socketPath } from '../../../../src/modes/local/access/cluster-files.ts';
import { command, tryCommand, type CommandResult } from '../../../../src/util/process.ts';
import { until } from '../../../support/deadline.ts';
import { tickDuring, writeNotebook } from '../../../support/job-notebooks.ts';
import { slow } from '../../../support/tags.ts';
import { healthy, main, name, regent } from '../test-cluster.ts';

const api = new ApiClient({ socket: socketPath(name) });
const docker = (...args: string[]) => command('docker', ['-H', readClusterFiles(name).cluster.dockerHost, ...args]);
const tryJobs = (...args: string[]): Promise<CommandResult> =>
  tryCommand(process.execPath, [main, 'jobs', ...args, '--name', name], { timeoutMs: 600_000 });

async function jobs(...args: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await tryJobs(...args);
  assert.equal(exitCode, 0, stdout + stderr);
  return stdout;
}

async function asUser(script: string): Promise<string> {
  const id = (await healthy()).containers[0]?.containerId ?? assert.fail('no container');
  return docker('exec', '-u', 'regent', '-w', '/shared/notebooks', id, 'sh', '-ec', script);
}

const awaitFile = (file: string): string =>
  `import os, time\nprint("waiting", flush=True)\nwhile not os.path.exists("${file}"): time.sleep(.1)`;

function waitingRun(job: string, number?: number): Promise<JobRun> {
  const find = async () => {
    const log = await api.call(jobRoutes.logs, { job, ...(number !== undefined && { run: number }) }).catch(() => null);
    return log?.text.includes('waiting') ? log.run : null;
  };
  return until('the run waits', find, 120_000, 250);
}

const containerOf = async ({ taskId }: JobRun) => (await healthy()).containers.find((each) => each.taskId === taskId) ?? assert.fail();

export function jobTests(): void {
  test('a run gets its parameters, survives the daemon, and writes a copy of its notebook', async () => {
    const region = `北方 "a" 'b'\n$(id)`;
    await asUser(writeNotebook('report.ipynb', 'region = ""', awaitFile('go'), 'open("region.txt", "w").write(region), "`./regent down`"'));
    const refused = await Promise.all([tryJobs('add', 'absent.ipynb'), tryJobs('add', 'report.ipynb', '--schedule', '0 25 * * *')]);
    for (const { exitCode, stderr } of refused) assert.equal(exitCode, 2, stderr);
    const added = await jobs(
      'add',
      'report.ipynb',
      '--schedule',
      '0 6 29 2 *',
      '--timezone',
      'Asia/Shanghai',
      '--param',
      `region=${region}`,
    );
    assert.match(added, /At 06:00.*February.*\n(.*-02-29 06:00:00\+08:00\n){3}$/);

    const following = jobs('run', 'report', '--wait', '--json');
    await waitingRun('report');
    process.kill((await healthy()).pid, 'SIGKILL');
    await asUser('touch go');
    const { run, text } = JSON.parse(await following) as { run: JobRun; text: string };
    assert.deepEqual([run.number, run.status, text], [1, 'succeeded', `waiting\n(${region.length}, '\`./regent down\`')\n`]);
    assert.equal(await asUser('cat region.txt'), region);
    assert.equal(await asUser(`grep -c output_type ${run.result} report.ipynb || true`), `${run.result}:2\nreport.ipynb:0\n`);
    await jobs('remove', 'report');
  });

  test('a run whose container dies is lost with its output, reported, and retried; a drain waits for the retry', slow, async () => {
    await asUser(writeNotebook('long.ipynb', awaitFile('finish')));
    await jobs('add', 'long.ipynb', '--retries', '1');
    const following = jobs('run', 'long', '--wait');
    const first = await waitingRun('long');
    const { containerId } = await containerOf(first);
    await docker('kill', containerId ?? '');
    const retry = await waitingRun('long', 2);
    await healthy([containerId ?? '']);
    assert.match(await asUser(`cat ${first.result}`), /"waiting\\n"/);
    assert.match(await regent('status'), /last problem: "long", .* lost: /);

    const agent = (await containerOf(retry)).agent ?? '';
    await api.order({ type: 'agent.drain', hostname: agent });
    const { kernelWait } = await api.until((status) => status.kernelWait?.taskId === retry.taskId, { timeoutMs: 120_000 });
    assert.deepEqual(kernelWait?.kernels, ['job long']);
    await api.order({ type: 'agent.undrain', hostname: agent });
    await asUser('touch finish');
    assert.match(await following, /run 2 succeeded/);
    await jobs('remove', 'long');
  });

  test("a run's subprocess does not outlive its supervisor", slow, async () => {
    await asUser(writeNotebook('parent.ipynb', 'import subprocess; subprocess.Popen(["sleep", "987"])', awaitFile('never')));
    await jobs('add', 'parent.ipynb');
    const following = tryJobs('run', 'parent', '--wait');
    const { containerId } = await containerOf(await waitingRun('parent'));
    const inside = (script: string) => docker('exec', containerId ?? '', 'sh', '-c', script);
    assert.equal(await inside('pgrep -cfx "sleep 987"'), '1\n');
    await inside('sv kill kernels');
    assert.match((await following).stdout, /lost/);
    assert.equal(await inside('pgrep -cfx "sleep 987" || true'), '0\n');
    await jobs('remove', 'parent');
  });

  test('when memory runs out, a run is killed before a larger interactive process', slow, async () => {
    await asUser(writeNotebook('small.ipynb', 'x = bytearray(b"x") * (100 << 20)', awaitFile('never')));
    await jobs('add', 'small.ipynb');
    const following = tryJobs('run', 'small', '--wait');
    const { containerId } = await containerOf(await waitingRun('small'));
    const grow = `import time
from regent_checkpoint.memory import available_bytes
held = []
while open("/run/regent/kernels/state.json").read().count("job small") and available_bytes() > 0:
    held.append(bytearray(b"x") * (8 << 20)); time.sleep(.05)`;
    await docker('exec', '-u', 'regent', containerId ?? '', '/usr/lib/regent/expendable', '/opt/jupyter/bin/python', '-c', grow);
    const { exitCode, stdout } = await following;
    assert.equal(exitCode, 1);
    assert.match(stdout, /failed: it was killed because its container ran out of memory/);
    await jobs('remove', 'small');
  });

  test('during `chaos mix` and daemon kills, no due time runs twice and each has its record', slow, async (t) => {
    const run = (first = '', ...rest: string[]) => (first === 'jobs' ? jobs(...rest) : regent(first, ...rest));
    const summary = await tickDuring(run, name, async () => {
      await regent('chaos', 'mix', '--count', process.env['REGENT_KILLS'] ?? '6', '--seed', '1');
      // One daemon dies as a time becomes due.
      const [{ pid }, dueMs] = [await healthy(), Math.ceil(Date.now() / 60_000) * 60_000];
      await until('a time is due', () => Date.now() >= dueMs + 50, 61_000);
      process.kill(pid, 'SIGKILL');
    });
    t.diagnostic(summary);
  });
}

/** For the backup's topic: call the first before the backup, and the second after its restore. */
export async function addJobForBackup(): Promise<void> {
  await asUser(writeNotebook('nightly.ipynb', 'pass'));
  await jobs('add', 'nightly.ipynb', '--schedule', '0 0 29 2 *');
}

export async function assertRestoredJobIsPaused(): Promise<void> {
  assert.match(await jobs('list'), /^nightly +nightly\.ipynb .* paused /m);
}
