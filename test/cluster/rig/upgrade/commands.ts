/** The commands of two versions on the test cluster, and the notebooks that work during an upgrade. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { resultOf, tryCommand } from '../../../../src/util/process.ts';
import { timeoutMs } from '../../../package/installation.ts';
import { lastRelease, prepareRelease } from '../../../servers/hosts/releases.ts';
import type { JupyterClient } from '../../../servers/hosts/site/jupyter-client.ts';
import { until } from '../../../support/deadline.ts';
import type { Installation } from '../installed.ts';
import { succeeds } from '../lifecycle/etcd-client.ts';
import { name, type regent } from '../test-cluster.ts';

export function commandOf({ program, env }: Installation): typeof regent {
  return (command, ...args) => succeeds(tryCommand(program, [...command.split(' '), '--name', name, ...args], { env, timeoutMs }));
}

export async function releasedCommand(): Promise<typeof regent> {
  const checkout = await prepareRelease(lastRelease.commit);
  return commandOf({ program: join(checkout, 'regent'), env: { ...process.env, REGENT_CACHE: join(checkout, '.cache') } });
}

/** Starts `upgrade`. Disposing of the result kills the command. */
export function startUpgrade({ program, env }: Installation, ...args: readonly string[]) {
  const child = spawn(program, ['upgrade', '--name', name, ...args], { env });
  const result = resultOf(child, { timeoutMs });
  let printed = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text: string) => (printed += text));
  const reaches = (what: string, check: () => boolean): Promise<boolean> =>
    until(what, () => check() || (child.exitCode !== null && assert.fail(`the upgrade has ended before ${what}: ${printed}`)), timeoutMs);
  const kill = (signal: NodeJS.Signals = 'SIGKILL') => (child.kill(signal), result);
  return {
    result,
    reaches,
    prints: (pattern: RegExp) => reaches(`it prints ${pattern}`, () => pattern.test(printed)),
    kill,
    [Symbol.asyncDispose]: async () => {
      await kill();
    },
  };
}

/** Resolves to the id of the notebook's kernel, which starts unless the notebook has one. */
export async function kernelOf(jupyter: JupyterClient, path: string, kernel = 'python3'): Promise<string> {
  const session = await jupyter.request('POST', '/api/sessions', { path, name: path, type: 'notebook', kernel: { name: kernel } });
  return (JSON.parse(String(session)) as { kernel: { id: string } }).kernel.id;
}

export const runIn = async (jupyter: JupyterClient, path: string, code: string): Promise<string> =>
  jupyter.runInKernel(await kernelOf(jupyter, path), code);

/** Python code that creates the file `NAME.started`, and then runs until the file `NAME.go` exists. */
export const awaitFile = (file: string): string =>
  `import os, time\nopen("${file}.started", "w").close()\nwhile "${file}.go" not in os.listdir(): time.sleep(0.2)`;

export async function untilStarted(jupyter: JupyterClient, file: string): Promise<void> {
  await until(`${file} has started`, async () => (await jupyter.read(`${file}.started`)) !== null, 120_000, 200);
}

/** Starts a cell that sets `result` once the file `PATH.go` exists. */
export async function startLongCell(jupyter: JupyterClient, path: string): Promise<void> {
  // The cell may outlast its connection.
  jupyter.runInKernel(await kernelOf(jupyter, path), `${awaitFile(path)}\nresult = "finished"`).catch(() => undefined);
  await untilStarted(jupyter, path);
}
