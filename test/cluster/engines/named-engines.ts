/**
 * Starts the Mesos and the Calico that the environment names for the test cluster, as
 * src/modes/local/README.md#use-the-real-mesos-and-calico tells a user to.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, globSync, mkdtempSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryRead } from '../../../src/util/files.ts';
import { command } from '../../../src/util/process.ts';
import { until } from '../../support/deadline.ts';
import { main, name, scratch } from '../rig/test-cluster.ts';
import { mesosCommands, type Infrastructure } from './mesos-commands.ts';

const { REGENT_TEST_MESOS: mesosFolder, REGENT_TEST_CALICO: calicoFolder } = process.env;
const running: ChildProcess[] = [];

/** Returns the options of `up`. An engine whose variable is not set stays embedded. */
export async function startEngines(upOptions: readonly string[]): Promise<readonly string[]> {
  const calico = calicoFolder === undefined ? [] : ['--calico-bin', calicoFolder];
  // `rig up` creates the storage and makes the mounts, so the `up` that follows cannot choose others.
  const mountFlags = ['--storage', '--storage-size', '--notebook-dir'];
  const mounts = upOptions.flatMap((flag, k) => (mountFlags.includes(flag) ? upOptions.slice(k, k + 2) : []));
  return [...calico, ...(mesosFolder === undefined ? [] : await startMesos(mesosFolder, [...calico, ...mounts]))];
}

/** `down` does not stop the master. */
export async function stopEngines(): Promise<void> {
  for (const child of running.splice(0)) if (child.kill('SIGKILL')) await once(child, 'exit');
}

async function startMesos(folder: string, options: readonly string[]): Promise<readonly string[]> {
  await stopEngines();
  const rigUp = [main, 'rig', 'up', '--name', name, '--json', '--quiet', ...options];
  const infrastructure = JSON.parse(await command(process.execPath, rigUp, { timeoutMs: 900_000 })) as Infrastructure;

  const files = mkdtempSync(join(scratch, 'mesos-'));
  const mesos = mesosCommands(infrastructure, { folder, secretsFolder: files, path: process.env['PATH'] ?? '' });
  for (const [path, content] of Object.entries(mesos.secretFiles)) writeFileSync(path, content, { mode: 0o600 });
  for (const [log, [program = '', ...args]] of Object.entries(mesos.commands)) {
    const output = openSync(join(files, `${log}.log`), 'w');
    running.push(spawn(program, args, { env: { ...process.env, ...mesos.environment }, stdio: ['ignore', output, output] }));
    closeSync(output);
  }

  const isUp = async (): Promise<boolean> => (await fetch(`http://${infrastructure.master}/health`).catch(() => null))?.ok === true;
  await until('the Mesos master responds', isUp, 60_000, 250);
  return mesos.upOptions;
}

/** The last lines that each program of Mesos has logged. */
export function engineLogs(): string {
  const logs = globSync(join(scratch, 'mesos-*/*.log'));
  return logs.map((log) => `${log}:\n${tryRead(log)?.split('\n').slice(-20).join('\n')}`).join('\n');
}
