/** Connects this process's loopback to the site's network namespaces, through UNIX sockets. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type NetConnectOpts, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { listening } from '../../../contract/servers.ts';
import { closeInput } from './namespace.ts';
import type { Site } from './site.ts';

export const relay = (to: NetConnectOpts): Server =>
  createServer((client) => void pipeline(client, connect(to), client, () => client.destroy())).unref();

/** Runs Node in the network namespace of a process, and resolves when it has printed a line. */
export async function runIn(cleanup: AsyncDisposableStack, pid: number, ...args: readonly string[]): Promise<void> {
  const child = spawn('nsenter', [`--target=${pid}`, '--net', process.execPath, ...args], { stdio: ['pipe', 'pipe', 'inherit'] });
  await once(cleanup.adopt(child, closeInput).stdout, 'data');
}

/** Resolves to a rule for Chromium's `--host-resolver-rules`, with which it reaches this address as the workstation does. */
export async function browserRuleFor(cleanup: AsyncDisposableStack, site: Site, host: string, port: string): Promise<string> {
  const folder = cleanup.adopt(mkdtempSync(join(tmpdir(), 'regent-relay-')), (path) => rmSync(path, { recursive: true }));
  const path = join(folder, 'socket');
  await runIn(cleanup, site.workstation.namespace.pid, join(import.meta.dirname, 'forward.ts'), path, host, port);
  return `MAP ${host}:${port} 127.0.0.1:${await listening(relay({ path }))}`;
}
