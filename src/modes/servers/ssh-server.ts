/** A server over SSH. Shell scripts do what must work before Regent is uploaded, and the deployer does the rest. */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { RegentError } from '../../domain/errors.ts';
import { memberDataName } from '../../domain/mesos/task-info.ts';
import { atLowPriority } from '../../host/low-priority.ts';
import { exitOf } from '../../util/process.ts';
import { fromBase64, parseFacts, type Facts } from './facts.ts';
import type { HostPaths } from './paths.ts';
import { callsOver } from './protocol.ts';
import { parseRecord } from './record.ts';
import type { Archive, Artifact, Call, Server } from './server.ts';
import type { SshHost } from './ssh.ts';

const heartbeatMs = 5_000;
const slowStep = { timeoutMs: 1_800_000 };

function script(name: string, ...args: readonly string[]): readonly string[] {
  return ['bash', '--norc', '-c', readFileSync(join(import.meta.dirname, 'scripts', `${name}.sh`), 'utf8'), name, ...args];
}

/** The running cluster comes first. */
const artifactScript = (...args: readonly string[]): readonly string[] => atLowPriority(script('artifact', ...args));

/** Yields what follows the first NUL byte, which skips the output of login scripts. */
async function* afterNul(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let hasStarted = false;
  for await (const chunk of chunks) {
    if (hasStarted) yield chunk;
    else if ((hasStarted = chunk.includes(0))) yield chunk.subarray(chunk.indexOf(0) + 1);
  }
}

export class SshServer implements Server {
  readonly label: string;
  onProgress?: (line: string) => void;
  readonly #connection: SshHost;
  readonly #paths: HostPaths;
  readonly #version: string;
  readonly #sessions: ChildProcessWithoutNullStreams[] = [];
  #deployer: Call | undefined;
  #isClosed = false;

  constructor(connection: SshHost, paths: HostPaths, version: string) {
    this.label = connection.label;
    this.#connection = connection;
    this.#paths = paths;
    this.#version = version;
  }

  async survey(): Promise<Facts> {
    const { install, config, record, secrets } = this.#paths;
    const facts = parseFacts(await this.#ssh.run(script('survey', install, config, record, secrets)), `${this.label}: ${record}`);
    const beforeMs = Date.now();
    const clockMs = Number(/\d+$/.exec((await this.#ssh.run(['date', '+%s%3N'])).trim())?.[0]);
    return { ...facts, clockAheadMs: { least: clockMs - Date.now(), most: clockMs - beforeMs } };
  }

  async findMissing(names: readonly string[]): Promise<readonly string[]> {
    return (await this.#ssh.run(script('find-missing', ...names))).split('\n').filter((name) => names.includes(name));
  }

  async hasNeighbour(address: string): Promise<boolean> {
    return (await this.#ssh.run(script('find-neighbour', address))).includes('lladdr');
  }

  async measureBrick(folder: string): ReturnType<Server['measureBrick']> {
    const [, mib, files] = /^brick (\d+) (\d+)$/m.exec(await this.#ssh.run(script('measure-brick', folder), slowStep)) ?? [];
    return mib === undefined ? null : { mib: Number(mib), files: Number(files) };
  }

  spawn(command: readonly string[]): ChildProcessWithoutNullStreams {
    const session = this.#ssh.spawn(command);
    this.#sessions.push(session);
    return session;
  }

  async lock(): Promise<number> {
    const owner = `process ${process.pid} on ${hostname()}, since ${new Date().toISOString()}`;
    const session = this.spawn(script('lock', `${this.#paths.run}.lock`, this.#paths.record, owner));
    const heartbeat = setInterval(() => session.stdin.write('\n'), heartbeatMs).unref();
    const exit = exitOf(session).finally(() => {
      clearInterval(heartbeat);
      // Nothing may change the host without the lock.
      this.close();
    });
    for await (const line of createInterface({ input: session.stdout })) {
      const [, answer, detail = ''] = /^(locked|busy) (.*)$/.exec(line) ?? [];
      if (answer === 'locked') return detail === '' ? 0 : parseRecord(fromBase64(detail), `${this.label}: ${this.#paths.record}`).serial;
      if (answer === 'busy')
        throw new RegentError('REGENT_LOCKED', `${this.label}: another command is changing this cluster (${detail})`, {
          next: 'Wait for it to finish. The lock of a lost workstation expires after a minute.',
        });
    }
    throw this.#connection.explain(await exit);
  }

  async installPackages(items: readonly string[]): Promise<void> {
    await this.#ssh.run(['unshare', '--mount', ...script('install-packages', this.#paths.install, ...items)], slowStep);
  }

  async upload({ path, assembly }: Artifact, { stream, finished }: Archive): Promise<void> {
    const at = (artifact: string): string => join(this.#paths.install, artifact);
    const session = this.spawn(artifactScript('receive', at(path)));
    session.stdout.resume();
    const transfer = [finished, pipeline(stream, session.stdin)];
    await Promise.all([this.#succeeded(session), Promise.allSettled(transfer)]);
    await Promise.all(transfer);
    if (assembly !== undefined)
      await this.#ssh.run(artifactScript('assemble', at(path), at(assembly.modules), at(assembly.etcd), assembly.manifest), slowStep);
    await this.#ssh.run(artifactScript('publish', at(path)), slowStep);
  }

  download({ path }: Artifact): Archive {
    const session = this.spawn(artifactScript('send', join(this.#paths.install, path)));
    return { stream: Readable.from(afterNul(session.stdout)), finished: this.#succeeded(session) };
  }

  readonly call: Call = async (operation, ...input) => {
    if (this.#deployer === undefined) {
      const copy = join(this.#paths.install, 'versions', this.#version);
      const node = ['env', `NODE_COMPILE_CACHE=${copy}/.cache/compile`, `${copy}/node_modules/.bin/node`];
      const session = this.spawn([...node, `${copy}/src/bin/deployer.ts`, JSON.stringify(this.#paths)]);
      const failure = exitOf(session).then(({ stderr }) => this.#lost(stderr.trim().slice(-1_500)));
      this.#deployer = callsOver(this.label, session.stdout, session.stdin, failure, (line) => this.onProgress?.(line));
    }
    return this.#deployer(operation, ...input);
  };

  async uninstall({ withData, withLogs = false }: Parameters<Server['uninstall']>[0]): Promise<void> {
    const { config, run, install, data, storage } = this.#paths;
    const deleted = withData ? [data] : withLogs ? [join(storage, '..', memberDataName)] : [];
    await this.#ssh.run(script('uninstall', ...(withData ? [] : ['--keep-ceph']), config, run, install, ...deleted), slowStep);
  }

  close(): void {
    this.#isClosed = true;
    for (const session of this.#sessions.splice(0)) session.kill();
    this.#connection.close();
  }

  get #ssh(): SshHost {
    if (this.#isClosed) throw this.#lost();
    return this.#connection;
  }

  #lost(reason = ''): RegentError {
    return new RegentError('REGENT_HOST_LOST', `${this.label}: the SSH session ended${reason && `: ${reason}`}`, {
      next: 'Repeat the command to resume.',
    });
  }

  async #succeeded(session: ChildProcessWithoutNullStreams): Promise<void> {
    const exit = await exitOf(session);
    if (exit.exitCode !== 0) throw this.#connection.explain(exit);
  }
}
