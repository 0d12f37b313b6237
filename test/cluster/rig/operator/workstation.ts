/** Runs a command in a network namespace from which only the daemon's TLS port can be reached. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type NetConnectOpts, type Server } from 'node:net';
import { pipeline } from 'node:stream';
import { tryCommand, type CommandResult } from '../../../../src/util/process.ts';

const relayTo = (target: NetConnectOpts): Server => createServer((socket) => pipeline(socket, connect(target), socket, () => {}));

/** @param path for the UNIX socket that carries the port into the namespace */
export async function onWorkstation(port: number, path: string, args: readonly string[], input: string): Promise<CommandResult> {
  await using relay = relayTo({ host: '127.0.0.1', port }).listen(path);
  await once(relay, 'listening');
  return await tryCommand('unshare', ['--net', process.execPath, import.meta.filename, String(port), path, ...args], { input });
}

if (import.meta.main) {
  const [port, path = '', ...args] = process.argv.slice(2);
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  await once(relayTo({ path }).listen(Number(port), '127.0.0.1'), 'listening');
  spawn(process.execPath, args, { stdio: 'inherit' }).on('exit', (code) => process.exit(code ?? 1));
}
