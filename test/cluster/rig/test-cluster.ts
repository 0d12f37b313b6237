/** The local cluster of one test file. The file's topics use it in turn, and `--test-name-pattern` selects one of them. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { before, describe } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { isOperational, type ClusterStatus } from '../../../src/domain/monitoring/status.ts';
import { readStatusOf } from '../../../src/modes/local/access/api.ts';
import { readDescription } from '../../../src/modes/local/description.ts';
import { tryCommand, type CommandResult } from '../../../src/util/process.ts';
import { clusterName } from '../../support/cluster-name.ts';
import { until } from '../../support/deadline.ts';
import { freePort } from '../../support/free-ports.ts';

export const name = clusterName('t');
export const main = join(import.meta.dirname, '../../../src/bin/regent.ts');
/** For the tests' own files; deleted with the cluster. */
export const scratch = mkdtempSync(join(tmpdir(), 'regent-test-'));
/** The gateway's `ADDRESS:PORT`. */
export const listen = `127.0.0.1:${await freePort()}`;
/** The options of `up` for tests of CephFS. */
export const replicated = ['--storage', 'replicated', '--storage-size', '4G'];
/** The options of the last start; `null` before the first. */
let currentOptions: readonly string[] | null = null;
/** Runs before each start with the options of `up`, and returns further ones. */
let prepareStart: (options: readonly string[]) => Promise<readonly string[]> = () => Promise.resolve([]);

export function beforeEachStart(prepare: typeof prepareStart): void {
  prepareStart = prepare;
}

/** @param command with its subcommand, if it has one: `jobs add` */
export function tryRegent(command: string, ...args: readonly string[]): Promise<CommandResult> {
  return tryCommand(process.execPath, [main, ...command.split(' '), '--name', name, ...args], { timeoutMs: 900_000 });
}

/** Runs a command that must succeed, and returns its output. */
export async function regent(command: string, ...args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await tryRegent(command, ...args);
  assert.equal(exitCode, 0, stdout + stderr);
  return stdout.trim();
}

/** Waits until the cluster is healthy without the containers that have these ids. */
export async function healthy(killed: readonly string[] = []): Promise<ClusterStatus> {
  let status: ClusterStatus | null = null;
  const check = async (): Promise<ClusterStatus | null> => {
    status = await readStatusOf(name).catch(() => null);
    const hasKilled = status?.containers.some(({ containerId }) => killed.includes(containerId ?? ''));
    return status !== null && isOperational(status) && !hasKilled ? status : null;
  };
  return until('the cluster is healthy', check, 180_000, 200).catch((error: unknown) =>
    assert.fail(`${String(error)}: ${status?.waitingFor.join('; ') ?? 'the daemon does not respond'}`),
  );
}

/** Starts the stopped cluster with these options instead of its saved ones. */
export async function startCluster(options: readonly string[]): Promise<void> {
  currentOptions = options;
  await regent('up', '--reset', '--listen', listen, ...options, ...(await prepareStart(options)));
}

/** Reuses the running cluster if it can. One that a failed test has left broken is replaced, so that later topics do not fail too. */
async function useCluster(options: readonly string[]): Promise<void> {
  if (currentOptions !== null) {
    const isDown = readDescription(name) === null;
    const isOtherStorage = currentOptions.includes('replicated') !== options.includes('replicated');
    if (isDown || isOtherStorage || (await healthy().catch(() => null)) === null) await regent('down', '--purge', '--force');
    else if (isDeepStrictEqual(currentOptions, options)) return;
    else await regent('down');
  }
  await startCluster(options);
}

/** Declares tests that start on a healthy cluster with these options of `up`, and leave it healthy. */
export function topic(title: string, options: readonly string[], defineTests: () => void): void {
  describe(title, () => {
    before(() => useCluster(options));
    defineTests();
  });
}

export async function removeCluster(): Promise<void> {
  await regent('down', '--purge', '--force').finally(() => rmSync(scratch, { recursive: true, force: true }));
}
