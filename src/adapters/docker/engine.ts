/** Lists the containers of a Docker engine, and runs commands in them. */
import type { Readable } from 'node:stream';
import { DockerClient, type DockerRequest } from '../clients/docker/client.ts';
import { RegentError, errorMessageOf } from '../../domain/errors.ts';
import type { ContainerEngine, ExecResult, RunningContainer } from '../../ports/container-engine.ts';
import { readFrames } from '../../protocols/docker/frames.ts';
import { findDescendant } from '../processes.ts';
import { readAtMost } from '../../util/streams.ts';
import { CommandRunner, runnerCommand } from './command-runner.ts';

export interface DockerContainer extends RunningContainer {
  /** 64 hexadecimal digits. */
  readonly id: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** Its methods reject with `REGENT_DOCKER`. */
export interface DockerEngine extends ContainerEngine {
  list(): Promise<readonly DockerContainer[]>;
  /** The pid of the container's first process, in the host's PID namespace. */
  pid(id: string): Promise<number>;
  /** The creation time of an image. */
  imageMade(tag: string): Promise<Date>;
  /** The size of each running container's writable layer. */
  written(): Promise<readonly { readonly id: string; readonly bytes: number }[]>;
}

const startOptions = { Detach: false, Tty: false };

const next = 'Check `./regent logs docker`.';
/** Container output is untrusted, so its size is bounded. */
const maxOutputBytes = 16 * 1024 ** 2;

/**
 * @param dockerHost `unix:///path/to/docker.sock`
 * @param requestTimeoutMs timeout of every request except a command
 */
export function createDockerEngine(dockerHost: string, requestTimeoutMs = 10_000): DockerEngine {
  const client = new DockerClient(dockerHost, requestTimeoutMs);

  async function call<T>(operation: string, request: DockerRequest<T>, timeoutMs?: number): Promise<T> {
    try {
      return await client.call(request, timeoutMs);
    } catch (cause) {
      throw new RegentError('REGENT_DOCKER', `the Docker engine at ${client.socketPath} failed to ${operation}: ${errorMessageOf(cause)}`, {
        cause,
        next,
      });
    }
  }

  function pid(id: string): Promise<number> {
    return call(`inspect the container ${id}`, async (docker) => (await docker.getContainer(id).inspect()).State.Pid);
  }

  /** Prepares a command that runs as `regent`, with only the container's own privileges. */
  async function createExec(id: string, command: readonly string[], takesInput: boolean): Promise<string> {
    const options = { Cmd: [...command], AttachStdin: takesInput, AttachStdout: true, AttachStderr: true, User: 'regent' };
    return (await call(`create a command in the container ${id}`, (docker) => docker.getContainer(id).exec(options))).id;
  }

  async function runOnce(id: string, command: readonly string[], timeoutMs: number): Promise<ExecResult> {
    const exec = await createExec(id, command, false);
    const output = await call('run a command', async (docker) => readOutput(await docker.getExec(exec).start(startOptions)), timeoutMs);
    const { ExitCode } = await call('inspect a command', (docker) => docker.getExec(exec).inspect());
    return { exitCode: ExitCode ?? -1, ...readFrames(output) };
  }

  /** Command runners by container id. A promise resolves to `null` if the runner cannot start, for example without Python. */
  const runners = new Map<string, Promise<CommandRunner | null>>();

  function startRunner(id: string, timeoutMs: number): Promise<CommandRunner | null> {
    const started = (async () => {
      const exec = await createExec(id, runnerCommand, true);
      const stream = await call(
        'attach to a command',
        (docker) => docker.getExec(exec).start({ ...startOptions, hijack: true }),
        timeoutMs,
      );
      const runner = new CommandRunner(stream, () => runners.delete(id));
      const timer = setTimeout(() => runner.close(), timeoutMs);
      await runner.ready.finally(() => clearTimeout(timer));
      return runner;
    })().catch(() => {
      runners.delete(id);
      return null;
    });
    runners.set(id, started);
    return started;
  }

  return {
    list: () =>
      call('list containers', async (docker) =>
        (await docker.listContainers({ all: true })).map(({ Id, Names, Labels, State }) => ({
          id: Id,
          names: Names.map((name) => name.replace(/^\//, '')),
          labels: Labels,
          state: State,
        })),
      ),

    async exec(id, command, { timeoutMs = 10_000 } = {}) {
      const runner = await (runners.get(id) ?? startRunner(id, timeoutMs));
      return runner === null ? runOnce(id, command, timeoutMs) : runner.run(command, timeoutMs);
    },

    async kill(id, signal, program) {
      if (program === undefined) {
        await call(`kill the container ${id}`, (docker) => docker.getContainer(id).kill({ signal }));
        return;
      }
      const victim = findDescendant(await pid(id), program);
      if (victim === null) throw new RegentError('REGENT_DOCKER', `no ${program} runs in the container ${id}`);
      process.kill(victim, signal);
    },

    pid,

    async imageMade(tag) {
      const { Created } = await call(`inspect the image ${tag}`, (docker) => docker.getImage(tag).inspect());
      return new Date(Created);
    },

    close() {
      for (const runner of runners.values()) void runner.then((started) => started?.close());
    },

    async written() {
      // Docker walks every file to compute sizes, hence the long timeout.
      const containers = await call<{ Id: string; SizeRw?: number }[]>(
        'measure containers',
        (docker) => docker.listContainers({ size: true }),
        60_000,
      );
      return containers.map(({ Id, SizeRw = 0 }) => ({ id: Id, bytes: SizeRw }));
    },
  };
}

function readOutput(stream: Readable): Promise<Buffer> {
  return readAtMost(stream, maxOutputBytes, () => new Error(`the output is longer than ${maxOutputBytes / 1024 ** 2} MiB`));
}
