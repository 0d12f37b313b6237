/** What a planned change waits for, on a cluster with R and tmux. */
import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import type { ApiClient } from '../../../src/api/client.ts';
import type { ContainerStatus } from '../../../src/domain/monitoring/status.ts';
import { localApi } from '../../../src/modes/local/access/api.ts';
import { JupyterClient } from '../../servers/hosts/site/jupyter-client.ts';
import { until } from '../../support/deadline.ts';
import { members } from './lifecycle/etcd-client.ts';
import { typeInTerminal } from './terminal.ts';
import { healthy, listen, name, regent, removeCluster, topic, tryRegent } from './test-cluster.ts';

const api = (): ApiClient => localApi(name);
const openJupyter = async (): Promise<JupyterClient> =>
  JupyterClient.open(process.pid, `http://${listen}/?token=${await regent('token')}`, { slowdown: 4 });
const leader = async (): Promise<ContainerStatus> => (await members())[0] ?? assert.fail('there is no container');
const isRunning = async ({ taskId }: ContainerStatus): Promise<boolean> =>
  (await api().status()).containers.some((each) => each.taskId === taskId);

/** Waits until the status names exactly this work, and no time limit. */
async function assertAwaited(expected: readonly string[]): Promise<void> {
  let actual: unknown;
  const wanted = { kernels: expected.toSorted(), timeoutMs: undefined };
  const matches = async (): Promise<boolean> => {
    const { kernelWait } = await api().status();
    actual = { kernels: kernelWait?.kernels.toSorted(), timeoutMs: kernelWait?.timeoutMs };
    return kernelWait?.isSaving !== true && isDeepStrictEqual(actual, wanted);
  };
  await until('the status names the work', matches, 45_000, 250).catch(() => assert.deepEqual(actual, wanted));
}

async function programsTest(): Promise<void> {
  await using jupyter = await openJupyter();
  const host = await leader();
  const ssh = (command: string, ...options: string[]) => tryRegent('ssh', ...options, host.taskId, '--', command);
  // Each copy of `sleep` has its own name in the status.
  await ssh('cd /tmp; for n in fore back closed muxed replaced piped login detached root nested; do cp /bin/sleep w-$n; done');
  const inTerminal = {
    'w-fore': '/tmp/w-fore 900',
    'w-back': '/tmp/w-back 900 &',
    'w-replaced': 'exec /tmp/w-replaced 900',
    'w-piped': 'true | /tmp/w-piped 900',
    bash: 'until [ -e /tmp/stop ]; do :; done',
    ssh: `ssh ${name}-0 /tmp/w-nested 900`,
  };
  const expected = ['w-closed in the background', 'w-muxed in the background', 'w-detached in the background'];
  for (const [program, line] of Object.entries(inTerminal)) expected.push(`${program} in terminal ${await typeInTerminal(jupyter, line)}`);
  await typeInTerminal(jupyter, 'nohup /tmp/w-closed 900 >/dev/null 2>&1 & sleep 1; exit');
  await typeInTerminal(jupyter, 'tmux new -d /tmp/w-muxed 900; eval "$(ssh-agent)"; tmux new');
  await typeInTerminal(jupyter, 'bash');
  await ssh('nohup /tmp/w-detached 900 >/dev/null 2>&1 </dev/null &');
  const logins = [ssh('/tmp/w-login 900'), ssh('/tmp/w-root 900', '--root')];
  // Regent's own commands are not work, and are still running when the container is removed.
  void ssh('/usr/lib/regent/expendable sleep 900');

  const drain = tryRegent('drain', host.agent ?? '');
  await assertAwaited([...expected, ...['w-login', 'w-root', 'w-nested'].map((program) => `${program} in an SSH login`)]);
  assert.match(await regent('status'), /^Kernels +waiting for work on .*w-fore in terminal \d/m);

  const sftp = ssh('sleep 900 2>/dev/null | /usr/lib/openssh/sftp-server');
  await ssh('touch /tmp/stop; pkill ^w-');
  await ssh('pkill ^w-root', '--root');
  await Promise.all(logins);
  await assertAwaited(['sleep in an SSH login', 'sftp-server in an SSH login']);
  await ssh('pkill -s $(ps -o sid= -C sftp-server)');
  await sftp;
  const { exitCode, stderr } = await drain;
  assert.equal(exitCode, 0, stderr);
  assert.match(stderr, /waiting for work on .*w-fore in terminal.*\n.*--timeout/);
  assert.doesNotMatch(stderr, /interrupting/);
  await api().order({ type: 'agent.undrain', hostname: host.agent ?? '' });
  await regent('rebalance');
}

async function variablesTest(): Promise<void> {
  await using jupyter = await openJupyter();
  const host = await leader();
  const startR = async (): Promise<string> => JSON.parse(String(await jupyter.request('POST', '/api/kernels', { name: 'ir' }))).id;
  const [used, unused, python] = [await startR(), await startR(), await jupyter.startKernel()];
  await jupyter.runInKernel(used, 'x <- 42');
  await jupyter.runInKernel(python, 'x = 42');
  // Nothing can be saved while the folder of the checkpoints is inaccessible.
  const chmod = (mode: string) => regent('ssh', `${name}-0`, '--', `mkdir -p ~/.regent/variables && chmod ${mode} ~/.regent/variables`);
  await chmod('0');

  const drain = tryRegent('drain', host.agent ?? '');
  await assertAwaited([`kernel ${used} (its variables cannot be saved)`]);
  assert.match(await jupyter.runInKernel(used, 'cat(x)'), /42/);
  await jupyter.stopKernel(used);
  await assertAwaited([`kernel ${python} (its variables cannot be saved)`]);
  await chmod('700');
  const { exitCode, stderr } = await drain;
  assert.equal(exitCode, 0, stderr);
  assert.doesNotMatch(stderr, /not kept/);
  assert.match(await until('the kernel runs again', () => jupyter.runInKernel(python, 'print(x)').catch(() => null), 60_000, 500), /^42$/m);
  for (const id of [unused, python]) await jupyter.stopKernel(id);

  // The drain has left two containers on one agent. Both become followers, and the one that would move first gets work.
  const { containers } = await healthy();
  const crowded = containers.filter(({ agent }) => containers.filter((other) => other.agent === agent).length > 1);
  const [working = assert.fail(), free = assert.fail()] = crowded;
  const alone = containers.find((each) => !crowded.includes(each)) ?? assert.fail();
  if (alone.etcdMember !== 'leader') await regent('switchover', alone.taskId);
  await regent('ssh', working.taskId, '--', 'nohup sleep 900 >/dev/null 2>&1 </dev/null &');
  await regent('undrain', host.agent ?? '');
  await regent('rebalance');
  assert.deepEqual([await isRunning(working), await isRunning(free)], [true, false]);
  await regent('ssh', working.taskId, '--', 'pkill -xf "sleep 900"');
}

async function timeoutTest(): Promise<void> {
  for (const { taskId } of await members()) await regent('ssh', taskId, '--', 'nohup sleep 900 >/dev/null 2>&1 </dev/null &');
  const waiting = tryRegent('apply', '--mem', '1100');
  await assertAwaited(['sleep in the background']);
  const { exitCode, stderr } = await tryRegent('apply', '--timeout', '1s');
  assert.deepEqual([exitCode, (await waiting).exitCode], [0, 0], stderr);
  assert.match(stderr, /warning: interrupting .*: sleep in the background/);
}

async function downTest(): Promise<void> {
  const [, { taskId, agent } = assert.fail()] = await members();
  await regent('ssh', taskId, '--', 'nohup sleep 900 >/dev/null 2>&1 </dev/null &');
  await api().order({ type: 'agent.drain', hostname: agent ?? '' });
  await assertAwaited(['sleep in the background']);
  await regent('down');
}

describe('planned changes', () => {
  after(removeCluster);

  topic('work', ['--debian-packages', 'r-cran-irkernel,tmux'], () => {
    test("a drain waits for every program of a user, but not for idle shells or Regent's own commands", programsTest);
    test('a drain waits for an R kernel and for a failed save, and rebalancing moves the container without work', variablesTest);
    test('a second apply gives a waiting rollout a timeout, which ends the programs', timeoutTest);
    test('down does not wait for work', downTest);
  });
});
