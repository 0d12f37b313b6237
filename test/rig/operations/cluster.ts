/** The local cluster that the operations tests share. Every test leaves it running and healthy. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isOperational, type ClusterStatus } from '../../../src/domain/status.ts';
import { tryCommand, type CommandResult } from '../../../src/util/process.ts';
import { until } from '../../patience.ts';

export const name = `ops${process.pid.toString(36)}`;
export const main = join(import.meta.dirname, '../../../src/cli/main.ts');
/** For the tests' own files; deleted with the cluster. */
export const scratch = mkdtempSync(join(tmpdir(), 'regent-operations-'));
/** The gateway's `ADDRESS:PORT`. */
export const listen = `127.0.0.1:${await freePort()}`;

export async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}

export function tryRegent(command: string, ...args: readonly string[]): Promise<CommandResult> {
  return tryCommand(process.execPath, [main, command, '--name', name, ...args], { timeoutMs: 900_000 });
}

/** Runs a command that must succeed, and returns its output. */
export async function regent(command: string, ...args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await tryRegent(command, ...args);
  assert.equal(exitCode, 0, stdout + stderr);
  return stdout.trim();
}

/** Waits until the cluster is healthy without the containers that have these ids. */
export function healthy(killed: readonly string[] = []): Promise<ClusterStatus> {
  const check = async (): Promise<ClusterStatus | null> => {
    const { exitCode, stdout } = await tryRegent('status', '--json');
    if (exitCode !== 0) return null;
    const status = JSON.parse(stdout) as ClusterStatus;
    return isOperational(status) && !status.containers.some(({ containerId }) => killed.includes(containerId ?? '')) ? status : null;
  };
  return until('the cluster is healthy', check, 120_000, 500);
}

export async function startCluster(...options: readonly string[]): Promise<void> {
  await regent('up', '--listen', listen, ...options);
}

export async function removeCluster(): Promise<void> {
  await regent('down', '--purge').finally(() => rmSync(scratch, { recursive: true, force: true }));
}
