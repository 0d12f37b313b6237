/** Talks to Ceph: to the cluster through its monitors, or to one of this host's programs through its socket. */
import { connect } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { MachineError } from '../../domain/errors.ts';
import { tryCommand } from '../../util/process.ts';
import { configFile, socketFile, type CephHost, type ServiceKind } from './host.ts';

export interface Command {
  readonly prefix: string;
  /** The placement group that receives it. Default: the monitors. */
  readonly pgid?: string;
  /** Sent as the command's input. */
  readonly input?: object;
  readonly [argument: string]: unknown;
}

/** Runs a program of Ceph's root, and returns its output. @throws {MachineError} with the program's last message */
export async function runCeph({ folders }: CephHost, program: string, args: readonly string[], input?: string): Promise<string> {
  const { exitCode, stdout, stderr } = await tryCommand(join(folders.programs, 'run.sh'), [program, ...args], { input });
  if (exitCode !== 0) throw new MachineError(`${program}: ${(stderr.trim() || stdout.trim()).slice(-400)}`);
  return stdout;
}

/** Sends the commands in order, and resolves to their replies. @throws {MachineError} at the first that fails, or without a quorum */
export async function askCluster<Replies extends readonly unknown[] = readonly unknown[]>(
  host: CephHost,
  commands: readonly Command[],
): Promise<Replies> {
  const lines = commands.map(({ input, ...command }) =>
    [command.pgid ?? 'mon', JSON.stringify({ ...command, format: 'json' }), JSON.stringify(input) ?? ''].join('\t'),
  );
  const replies = (await runCeph(host, 'ceph-command', [configFile(host)], `${lines.join('\n')}\n`)).split('\0').slice(0, -1);
  return replies.map((reply): unknown => (/^\s*[[{]/.test(reply) ? JSON.parse(reply) : reply)) as unknown as Replies;
}

/** Rejects with the code `ENOENT` or `ECONNREFUSED` if the program does not run. Resolves to `null` if it refuses the command. */
export async function askProgram<Reply>(host: CephHost, kind: ServiceKind, command: Command, signal: AbortSignal): Promise<Reply | null> {
  const socket = connect({ path: socketFile(host, kind), signal });
  socket.write(`${JSON.stringify({ ...command, format: 'json' })}\0`);
  // The reply follows its length.
  const reply = (await buffer(socket)).subarray(4).toString();
  return reply.startsWith('{') ? (JSON.parse(reply) as Reply) : null;
}
