/** The agent's operations on Docker containers. */
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { DockerClient, DockerError } from '../../../adapters/clients/docker/client.ts';

export { DockerError };

export interface Docker {
  create(name: string, config: object): Promise<string>;
  start(id: string): Promise<void>;
  /** Returns the full response, as `docker inspect` shows it for one container. */
  inspect(id: string): Promise<Inspected>;
  /** Resolves once all of the container's processes have exited. */
  wait(id: string): Promise<Exit>;
  /** Sends SIGTERM (or the image's stop signal), then SIGKILL after the grace period. */
  stop(id: string, graceSeconds: number): Promise<void>;
  kill(id: string): Promise<void>;
  remove(id: string): Promise<void>;
  /** Returns the ids of all containers with this label, including stopped ones. */
  withLabel(label: string): Promise<readonly string[]>;
}

export interface Exit {
  readonly code: number;
  /** Whether the OOM killer killed one of the container's processes in the last few seconds. */
  readonly isOutOfMemory: boolean;
}

interface ContainerEvent {
  readonly Action: 'oom' | 'die';
  /** In seconds. */
  readonly time: number;
  readonly Actor: { readonly Attributes: { readonly exitCode?: string } };
}

export interface Inspected {
  readonly Id: string;
  readonly State: { readonly Running: boolean; readonly Pid: number; readonly ExitCode: number };
  readonly [field: string]: unknown;
}

/** Returns the address that Docker's own networking assigned to the container, or `null` if there is none. */
export function addressOf(inspected: Inspected): string | null {
  const { IPAddress = '', Networks = {} } = (inspected['NetworkSettings'] ?? {}) as {
    IPAddress?: string;
    Networks?: Readonly<Record<string, { IPAddress?: string }>>;
  };
  return [IPAddress, ...Object.values(Networks).map((network) => network.IPAddress ?? '')].find((address) => address !== '') ?? null;
}

/** A container may exit up to this many seconds after an OOM kill, while its supervisor stops the remaining processes. */
const oomWindowSeconds = 5;

export function createDocker(dockerHost: string): Docker {
  const client = new DockerClient(dockerHost, 30_000);
  return {
    async create(name, config) {
      // Without `_query` and `_body`, dockerode also puts the configuration, with its environment, in the URL.
      const options = { name, _query: { name }, _body: config };
      return (await client.call((docker) => docker.createContainer(options))).id;
    },
    start: (id) => idempotent(client.call((docker) => docker.getContainer(id).start())),
    inspect: async (id) => ({ ...(await client.call((docker) => docker.getContainer(id).inspect())) }),
    // Docker's own `wait` returns only after the container's file system is unmounted, which syncs the whole disk. And `OOMKilled` stays
    // true even if the container outlives the killed process by weeks.
    async wait(id) {
      const since = Date.now() / 1000 - oomWindowSeconds;
      const { State } = await client.call((docker) => docker.getContainer(id).inspect());
      const filters = { container: [id], event: ['oom', 'die'] };
      const query = { since, ...(!State.Running && { until: Date.now() / 1000 }), filters };
      const exit = await client.call(async (docker) => readExit((await docker.getEvents(query)) as Readable), null);
      if (exit !== null) return exit;
      if (State.Running) throw new Error('the Docker engine reported no exit code');
      return { code: State.ExitCode, isOutOfMemory: false };
    },
    stop: (id, graceSeconds) =>
      idempotent(client.call((docker) => docker.getContainer(id).stop({ t: Math.ceil(graceSeconds) }), (graceSeconds + 30) * 1000)),
    kill: async (id) => {
      await client.call((docker) => docker.getContainer(id).kill({ signal: 'SIGKILL' }));
    },
    remove: async (id) => {
      await client.call((docker) => docker.getContainer(id).remove({ force: true, v: true }));
    },
    withLabel: async (label) =>
      (await client.call((docker) => docker.listContainers({ all: true, filters: { label: [label] } }))).map(({ Id }) => Id),
  };
}

/** Resolves to `null` if the events end without an exit. */
async function readExit(events: Readable): Promise<Exit | null> {
  let oomTime = Number.NEGATIVE_INFINITY;
  try {
    for await (const line of createInterface({ input: events })) {
      const { Action, time, Actor } = JSON.parse(line) as ContainerEvent;
      if (Action === 'die') return { code: Number(Actor.Attributes.exitCode), isOutOfMemory: time - oomTime <= oomWindowSeconds };
      oomTime = time;
    }
    return null;
  } finally {
    events.destroy();
  }
}

/** Status 304 means that the container is already in the requested state. */
async function idempotent(request: Promise<unknown>): Promise<void> {
  try {
    await request;
  } catch (error) {
    if (!(error instanceof DockerError && error.status === 304)) throw error;
  }
}
