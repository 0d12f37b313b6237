// @tags linux
/** Every adapter must throw a `RegentError`, never a raw one, if its peer refuses, resets, hangs or violates the protocol. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type AddressInfo, type ListenOptions, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { createCalicoDatastore } from '../../../src/adapters/calico/datastore.ts';
import { createDockerEngine } from '../../../src/adapters/docker/engine.ts';
import { openEtcdAuthority } from '../../../src/adapters/etcd/authority.ts';
import { createEtcdCluster } from '../../../src/adapters/etcd/cluster.ts';
import { findLeader } from '../../../src/adapters/mesos/find-leader.ts';
import { callOperator } from '../../../src/adapters/mesos/operator.ts';
import { agentFlagsOf } from '../../../src/adapters/mesos-containerizer/agent.ts';
import { createMesosContainers } from '../../../src/adapters/mesos-containerizer/engine.ts';
import { connect } from '../../../src/adapters/ssh/connection.ts';
import { createClusterStore } from '../../../src/adapters/store/cluster-store.ts';
import { describeError } from '../../../src/util/output.ts';
import { RegentError } from '../../../src/domain/errors.ts';
import { memorySecrets } from '../../support/memory-secrets.ts';

const etcdAuthority = await openEtcdAuthority('c', memorySecrets());
const timeoutMs = 300;
const http = (text: string): string => `HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: ${text.length}\r\n\r\n${text}`;

/** How each faulty peer handles a connection. `null` means that nothing listens. */
const faults: Readonly<Record<string, ((socket: Socket) => void) | null>> = {
  'refuses connections': null,
  'resets connections': (socket) => (socket.remoteAddress === undefined ? socket.destroy() : socket.resetAndDestroy()),
  'never answers': () => undefined,
  'closes at once': (socket) => void socket.end(),
  'does not speak the protocol': (socket) => void socket.end('nonsense \u0000\u0001\r\n\r\nmore of it\r\n'),
  'answers with something else than JSON': (socket) => void socket.once('data', () => socket.end(http('nonsense'))),
  'answers with null': (socket) => void socket.once('data', () => socket.end(http('null'))),
  'answers with a wrong object': (socket) => void socket.once('data', () => socket.end(http('{"kvs":7,"get_state":false}'))),
};

class Peer {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(act: (socket: Socket) => void) {
    this.#server = createServer((socket) => {
      this.#sockets.add(socket);
      socket.on('error', () => undefined);
      act(socket);
    });
  }

  static async listen(act: (socket: Socket) => void, address: ListenOptions): Promise<Peer> {
    const peer = new Peer(act);
    await new Promise<void>((resolve, reject) => {
      peer.#server.once('error', reject);
      peer.#server.listen(address, resolve);
    });
    return peer;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    return new Promise((resolve) => void this.#server.close(() => resolve()));
  }
}

interface PeerAddress {
  readonly host: string;
  readonly port: number;
  readonly socket: string;
  readonly folder: string;
}

async function closing(opened: { close(): Promise<void> }, request: Promise<unknown>): Promise<unknown> {
  try {
    return await request;
  } finally {
    await opened.close();
  }
}

/** A request for each adapter, and the pattern by which its error must identify the system and address. */
const adapters: Readonly<
  Record<string, { readonly ask: (address: PeerAddress) => Promise<unknown>; readonly names: (address: PeerAddress) => RegExp }>
> = {
  'the Docker engine': {
    ask: ({ socket }) => createDockerEngine(`unix://${socket}`, timeoutMs).list(),
    names: ({ socket }) => new RegExp(`Docker engine at ${socket}`),
  },
  'the agents of the Mesos containerizer': {
    ask: ({ host, port }) => createMesosContainers([`${host}:${port}`], {}, timeoutMs).list(),
    names: ({ host, port }) => new RegExp(`Mesos agent at ${host}:${port}`),
  },
  'the flags of a Mesos agent': {
    ask: ({ host, port }) => agentFlagsOf(`${host}:${port}`, {}, timeoutMs),
    names: ({ host, port }) => new RegExp(`Mesos agent at ${host}:${port}`),
  },
  "Mesos' operator API": {
    ask: ({ host, port }) => callOperator(`http://${host}:${port}`, { type: 'GET_HEALTH' }, timeoutMs),
    names: ({ host, port }) => new RegExp(`Mesos master at http://${host}:${port}`),
  },
  "Calico's datastore": {
    ask: ({ host, port }) => createCalicoDatastore([`http://${host}:${port}`], timeoutMs).endpoints(),
    names: ({ host, port }) => new RegExp(`Calico's datastore \\(etcd at http://${host}:${port}\\)`),
  },
  ZooKeeper: {
    ask: ({ host, port }) => findLeader({ kind: 'zookeeper', servers: [`${host}:${port}`], path: '/mesos' }, 'http', timeoutMs),
    names: () => /ZooKeeper/,
  },
  'etcd in the containers': {
    ask: async ({ host }) => {
      const etcd = createEtcdCluster(etcdAuthority);
      return closing(etcd, etcd.members([{ taskId: 'a', address: host }]));
    },
    names: () => /etcd (does not answer|refuses)/,
  },
  'one etcd member': {
    ask: async ({ host }) => {
      const etcd = createEtcdCluster(etcdAuthority);
      return closing(etcd, etcd.putThroughOneGetThroughAll([{ taskId: 'a', address: host }], 'k', 'v'));
    },
    names: ({ host }) => new RegExp(`etcd member at https://${host}:2379`),
  },
  'SSH into a container': {
    ask: ({ host, port }) => connect({ host, port, username: 'root', privateKeys: [''], fingerprint: null }),
    names: ({ host }) => new RegExp(`SSH connection with ${host}`),
  },
  "the daemon's own store": {
    ask: async ({ host, port, folder }) => {
      const store = createClusterStore({ endpoints: [`http://${host}:${port}`], clusterName: 'x', keyFile: join(folder, 'key') });
      return closing(store, store.readRoute());
    },
    names: () => /infra etcd/,
  },
};

/** Faulty HTTP responses apply only to adapters that use plain HTTP. */
const isHttp = (name: string): boolean => !/etcd in|etcd member|SSH|ZooKeeper/.test(name);
/** Adapters that read no required field from the response accept these faults. */
const isHarmless: Readonly<Record<string, readonly string[]>> = {
  'the agents of the Mesos containerizer': ['answers with a wrong object'],
  "Mesos' operator API": ['answers with a wrong object', 'answers with null'],
  "the daemon's own store": ['answers with a wrong object'],
};

describe('an adapter whose peer', () => {
  const folder = mkdtempSync(join(tmpdir(), 'regent-errors-'));
  after(() => rmSync(folder, { recursive: true, force: true }));
  let number = 0;

  for (const [fault, act] of Object.entries(faults)) {
    describe(`${fault}:`, () => {
      number += 1;
      // etcd's port is fixed, so the address includes the pid to keep concurrent runs apart.
      const host = `127.${number}.${(process.pid >> 8) & 255}.${process.pid & 255}`;
      const socket = join(folder, `${number}.sock`);
      const peers: Peer[] = [];
      let port = 9;
      before(async () => {
        if (act === null) return;
        const [tcp, unix, etcd] = await Promise.all([
          Peer.listen(act, { host, port: 0 }),
          Peer.listen(act, { path: socket }),
          Peer.listen(act, { host, port: 2379 }),
        ]);
        peers.push(tcp, unix, etcd);
        port = tcp.port;
      });
      after(async () => {
        await Promise.all(peers.map((peer) => peer.close()));
      });

      for (const [name, { ask, names }] of Object.entries(adapters)) {
        if (fault.startsWith('answers') && (!isHttp(name) || isHarmless[name]?.includes(fault) === true)) continue;
        test(`the error of ${name} names the peer and a next step`, async () => {
          const address = { host, port, socket, folder };
          const error = await ask(address).then(
            (answer) => assert.fail(`it answered ${JSON.stringify(answer)}`),
            (failure: unknown) => failure,
          );
          assert.ok(error instanceof RegentError, `raw: ${error instanceof Error ? error.stack : String(error)}`);
          assert.match(error.code, /^REGENT_[A-Z_]+$/);
          assert.match(error.message, names(address));
          assert.doesNotMatch(error.message, /operation was aborted|DEADLINE_EXCEEDED|UNAVAILABLE/i, "a library's raw message");
          assert.ok(error.next !== undefined && error.next.endsWith('.'), `nothing to do next: ${error.message}`);
          assert.doesNotMatch(describeError(error), /^\s+at /m);
        });
      }
    });
  }
});
