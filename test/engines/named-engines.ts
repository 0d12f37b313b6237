/** Starts the Mesos and the Calico that the environment names for the test cluster, as docs/mesos-and-calico.md tells a user to. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, globSync, mkdtempSync, openSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { tryRead } from '../../src/util/files.ts';
import { command } from '../../src/util/process.ts';
import { until } from '../patience.ts';
import { main, name, scratch } from '../rig/test-cluster.ts';

interface Infrastructure {
  readonly master: string;
  readonly masterCommand: readonly string[];
  readonly agents: readonly { readonly command: readonly string[] }[];
}

const { REGENT_TEST_MESOS: mesosFolder, REGENT_TEST_CALICO: calicoFolder } = process.env;
const running: ChildProcess[] = [];

function find(folder: string, pattern: string): string {
  const [found] = globSync(pattern, { cwd: folder });
  return resolve(folder, found ?? assert.fail(`${folder} must be a folder that contains ${pattern}`));
}

/** Returns the options of `up`. An engine whose variable is not set stays embedded. */
export async function startEngines(): Promise<readonly string[]> {
  const calico = calicoFolder === undefined ? [] : ['--calico-bin', linkCalico(calicoFolder)];
  return [...calico, ...(mesosFolder === undefined ? [] : await startMesos(mesosFolder, calico))];
}

/** `down` does not stop the master. */
export async function stopEngines(): Promise<void> {
  for (const child of running.splice(0)) if (child.kill('SIGKILL')) await once(child, 'exit');
}

function linkCalico(folder: string): string {
  const links = mkdtempSync(join(scratch, 'calico-'));
  for (const plugin of ['calico', 'calico-ipam']) symlinkSync(find(folder, '{,bin/,bin/cni/}calico'), join(links, plugin));
  symlinkSync(find(folder, '{,bin/}calico-felix'), join(links, 'calico-felix'));
  return links;
}

async function startMesos(folder: string, options: readonly string[]): Promise<readonly string[]> {
  const programs = dirname(find(folder, '{,usr/}{sbin,bin}/mesos-agent'));
  const launchers = dirname(find(folder, '{,usr/}libexec/mesos/mesos-containerizer'));
  const libraries = { LD_LIBRARY_PATH: join(programs, '../lib') };
  await stopEngines();
  const rigUp = [main, 'rig', 'up', '--name', name, '--json', '--quiet', ...options];
  const { master, masterCommand, agents } = JSON.parse(await command(process.execPath, rigUp, { timeoutMs: 900_000 })) as Infrastructure;

  const files = mkdtempSync(join(scratch, 'mesos-'));
  const [secret, secretFile, credentials] = [randomUUID(), join(files, 'secret'), join(files, 'credentials.json')];
  writeFileSync(secretFile, secret, { mode: 0o600 });
  writeFileSync(credentials, JSON.stringify({ credentials: [{ principal: 'regent', secret }] }), { mode: 0o600 });
  const start = (log: string, [program = '', ...args]: readonly string[], flags: readonly string[]): void => {
    const output = openSync(join(files, `${log}.log`), 'w');
    const env = { ...process.env, ...libraries, PATH: `${programs}:${process.env['PATH']}`, MESOS_LOGGING_LEVEL: 'WARNING' };
    const authentication = ['--authenticate_http_readonly', '--authenticate_http_readwrite'];
    running.push(spawn(program, [...args, ...authentication, ...flags], { env, stdio: ['ignore', output, output] }));
    closeSync(output);
  };
  const frameworks = ['--authenticate_http_frameworks', '--http_framework_authenticators=basic'];
  start('master', masterCommand, [`--credentials=${credentials}`, ...frameworks, '--allocation_interval=250ms']);
  const executors = [`--launcher_dir=${launchers}`, `--executor_environment_variables=${JSON.stringify(libraries)}`];
  for (const [k, agent] of agents.entries()) start(`agent${k + 1}`, agent.command, [`--http_credentials=${credentials}`, ...executors]);

  const isUp = async (): Promise<boolean> => (await fetch(`http://${master}/health`).catch(() => null))?.ok === true;
  await until('the Mesos master responds', isUp, 60_000, 250);
  return ['--mesos', `http://${master}`, '--mesos-principal', 'regent', '--mesos-secret-file', secretFile];
}

/** The last lines that each program of Mesos has logged. */
export function engineLogs(): string {
  const logs = globSync(join(scratch, 'mesos-*/*.log'));
  return logs.map((log) => `${log}:\n${tryRead(log)?.split('\n').slice(-20).join('\n')}`).join('\n');
}
