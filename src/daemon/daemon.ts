/** The composition root: settings in, adapters made, statecharts provided with actors, signals handled. */
import { randomBytes, randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { text as textOf } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { pino, type Logger } from 'pino';
import { createActor, type Actor, type AnyMachineSnapshot } from 'xstate';
import { openEtcdAuthority } from '../adapters/etcd/authority.ts';
import { createEtcdCluster } from '../adapters/etcd/cluster.ts';
import { readMesosAccess } from '../adapters/mesos/access.ts';
import { createMesosScheduler } from '../adapters/mesos/scheduler.ts';
import { openAuthority } from '../adapters/ssh/authority.ts';
import { createNodeShell } from '../adapters/ssh/node-shell.ts';
import { renewKeys } from '../adapters/ssh/renewal.ts';
import { createClusterStore } from '../adapters/store/cluster-store.ts';
import { exposureSigner } from '../adapters/store/exposure-key.ts';
import { lookOutside, Outside } from '../adapters/outside.ts';
import { infraEtcdFrom } from '../adapters/store/infra-etcd.ts';
import { snapshotKey } from '../adapters/store/key-file.ts';
import { composeCluster } from '../composition.ts';
import { withDecision } from '../domain/decisions.ts';
import { electionTimes, type ElectionTimes } from '../domain/election-times.ts';
import { etcdLimits } from '../domain/etcd-limits.ts';
import { RegentError, UsageError, wordsOf } from '../domain/errors.ts';
import { nameHints, nameHintsInJson } from '../domain/hint.ts';
import { sayMasters } from '../domain/masters.ts';
import type { NameTable } from '../domain/naming.ts';
import { parseOrder } from '../domain/orders.ts';
import { memoryOnForeignMesosMib, inspectorPath, parseInspect, type Settings } from '../domain/settings.ts';
import { describeRestore, type EtcdRestore } from '../domain/snapshots.ts';
import { starvedSentence } from '../domain/starvation.ts';
import type { ClusterStatus, Decision } from '../domain/status.ts';
import { attachInspector } from '#inspector/attach.ts';
import { realClock as clock } from '#inspector/real-clock.ts';
import { builtPage } from '../inspector/built-page.ts';
import { createClusterFacts } from '../inspector/cluster-facts.ts';
import { takePath } from '#inspector/take-path.ts';
import { createGateways } from '../inspector/gateways.ts';
import { waitsOf } from '../inspector/waits.ts';
import type { ClusterFacts } from '../inspector/facts.ts';
import type { clusterMachine } from '../machines/cluster.machine.ts';
import { eventSchemas } from '../machines/event-schemas.ts';

/** A framework that is away longer than this is removed by Mesos, and its containers with it. */
const failoverTimeoutSeconds = 7 * 24 * 3600;

/**
 * Where another daemon stands by, a lease that ran out by mistake costs next to nothing, and one that is frozen is to be replaced soon.
 * etcd grants none that is shorter.
 */
const shortLeaseSeconds = 2;

/** What goes on beside the daemon for as long as it runs, and tells sentences; what it answers ends it. */
export type Guard = (tell: (sentence: string) => void) => () => Promise<void>;

/** Runs until it is told to stop, is deposed, or was torn down; the number is the exit status. */
export async function runDaemon(settings: Settings, guard?: Guard): Promise<number> {
  const { infraEtcd, keyFile, mesos, network, image, socket } = required(settings);
  const log = pino({
    level: settings.logLevel,
    base: { cluster: settings.name },
    hooks: { streamWrite: (line) => nameHintsInJson(line, settings.name) },
  });

  const standsBy = settings.standbys > 0;
  const store = createClusterStore({
    endpoints: infraEtcdFrom(infraEtcd, settings),
    clusterName: settings.name,
    keyFile,
    ...(standsBy && { leaseTtlSeconds: shortLeaseSeconds }),
  });
  const random = (): Promise<string> => Promise.resolve(randomBytes(32).toString('hex'));
  const [authority, etcdAuthority, jupyterToken, cookieSecret, inspectorToken, controlToken] = await Promise.all([
    openAuthority(settings.name, store),
    openEtcdAuthority(settings.name, store),
    store.secret('jupyter-token', random),
    store.secret('jupyter-cookie', random),
    store.secret('inspector-token', random),
    settings.allowControl ? store.secret('control-token', random) : null,
  ]);
  const names = (): NameTable => actor.getSnapshot().context.names;
  const shell = createNodeShell({
    clusterName: settings.name,
    names,
    authority,
    etcdAuthority,
    jupyterToken,
    cookieSecret,
    snapshotKey: snapshotKey(keyFile),
    allowedOrigins: settings.allowOrigin ?? [],
    standby: settings.standby,
  });
  const etcd = createEtcdCluster(etcdAuthority);
  const scheduler = createMesosScheduler({
    ...readMesosAccess({ ...settings, mesos }),
    framework: {
      user: 'root',
      name: settings.name,
      failover_timeout: failoverTimeoutSeconds,
      checkpoint: true,
      roles: settings.mesosRoles,
      capabilities: [{ type: 'MULTI_ROLE' }, { type: 'PARTITION_AWARE' }, { type: 'RESERVATION_REFINEMENT' }],
    },
  });
  const need = { cpusMillis: Math.round(settings.cpus * 1000), memMillis: (settings.mem ?? memoryOnForeignMesosMib) * 1000 };

  const times = electionTimes(settings);
  const limits = etcdLimits(need.memMillis / 1000, settings.etcdQuota);
  let etcdRestore: EtcdRestore | undefined;

  const machine = composeCluster(
    {
      store: {
        ...store,
        takeCharge: async (options) => {
          await store.takeCharge(options);
          if (!standsBy) return;
          tell('this daemon is in charge now');
          void serve();
        },
        load: async () => {
          // The daemon that was in charge before may have renewed the keys.
          await authority.reload();
          return store.load();
        },
      },
      scheduler,
      etcd,
      shell,
    },
    {
      task: {
        ...need,
        clusterName: settings.name,
        image,
        containerizer: settings.containerizer ?? 'docker',
        network,
        get authorizedKey() {
          return authority.daemonKeys[0]?.publicKey ?? '';
        },
        storagePath: settings.storage,
      },
      tuning: { ...times, etcdFsync: settings.etcdFsync, limits },
      onEtcdSeeded: (seed) => {
        const atMs = Date.now();
        etcdRestore = { ...seed, atMs, ageMs: seed.snapshot === null ? 0 : Math.max(0, atMs - Date.parse(seed.snapshot.takenAt)) };
        for (const sentence of describeRestore(etcdRestore)) tell(sentence);
      },
      random: Math.random,
      pause: (ms, signal) => delay(ms, undefined, { signal }),
    },
  );

  let decisions: readonly Decision[] = [];
  const run = randomUUID();
  const gateways = createGateways(clock, () => inspector.factsChanged());
  const factsOf = createClusterFacts({
    clock,
    masters: sayMasters(mesos),
    daemon: { id: run, pid: process.pid },
    gateways: gateways.now,
  });
  const facts = (events?: readonly unknown[]): ClusterFacts => factsOf(actor.getSnapshot(), events);
  const inspector = attachInspector({
    clock,
    run,
    title: settings.name,
    source: 'daemon',
    token: inspectorToken,
    secrets: [jupyterToken, cookieSecret, ...authority.secrets, etcdAuthority.privateKey, readFileSync(keyFile, 'utf8')],
    control: controlToken === null ? null : { token: controlToken, schemas: eventSchemas },
    ...builtPage(settings.name),
    rewrite: (text) => nameHints(text, settings.name),
    hostNames: settings.hostNames ?? [],
    ...(standsBy && socket !== undefined && { path: inspectorPath(socket) }),
    ...(settings.tlsCert !== undefined &&
      settings.tlsKey !== undefined && { tls: { cert: readFileSync(settings.tlsCert), key: readFileSync(settings.tlsKey) } }),
    routine: ['leaderWatch'],
    facts,
    onTrouble: (message, error) => log.warn({ err: error }, message),
  });
  const actor = createActor(machine, {
    id: 'cluster',
    input: { name: settings.name, size: settings.nodes, need, onQuorumLoss: settings.onQuorumLoss },
    inspect: inspector.inspect,
  });
  const tell = (sentence: string): void => {
    decisions = withDecision(decisions, sentence, Date.now());
    log.info({ event: 'decision' }, sentence);
  };
  actor.on('decision', ({ sentence }) => tell(sentence));

  const serving = parseInspect(settings.inspect);
  const status = (): ClusterStatus => {
    const known = facts();
    const waits = waitsOf(actor.getSnapshot(), (slot) => known.containers[slot]?.name ?? known.containers[slot]?.taskId ?? `slot ${slot}`);
    return {
      ...statusOf(known, waits, decisions, inspector.address(), times),
      snapshots: actor.getSnapshot().context.snapshots,
      isSnapshotting: (actor.getSnapshot().children['snapshots']?.getSnapshot() as AnyMachineSnapshot | undefined)?.hasTag('busy') ?? false,
      ...(etcdRestore !== undefined && { etcdRestore }),
      isOnlyEtcdFull: known.isOnlyEtcdFull ?? false,
    };
  };
  const rotate = (toCaller: (sentence: string) => void, signal: AbortSignal): Promise<void> =>
    renewKeys({
      authority,
      shell,
      nodes: () => Object.values(facts().containers).flatMap(({ taskId, address }) => (address === null ? [] : [{ taskId, address }])),
      tell: (sentence) => {
        tell(sentence);
        toCaller(sentence);
      },
      signal,
    });
  const servers: Server[] = [];
  /** Where daemons stand by, only the one in charge is reached. */
  const serve = async (): Promise<void> => {
    if (socket !== undefined) servers.push(await serveStatus(socket, { status, rotate }, actor, log));
    if (serving !== null) await inspector.serve(serving.address, serving.port);
    log.info({ inspector: inspector.address() }, 'inspector');
  };
  if (!standsBy) await serve();
  const ended = new Promise<number>((resolve) => {
    actor.subscribe({
      error: (error) => {
        // A bug: better to begin again from what the store knows than to go on half.
        log.fatal({ err: error }, 'the statechart failed');
        resolve(1);
      },
      complete: () => resolve(actor.getSnapshot().value === 'tornDown' ? 0 : 1),
    });
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => resolve(0));
  });
  actor.start();
  const endGuard = guard?.(tell);
  const endLook = lookOutside(new Outside(settings.listen, settings.tlsCert), (why) => gateways.seen(settings.listen, why));
  log.info({ pid: process.pid, signer: exposureSigner(keyFile) }, 'daemon started');
  const exitStatus = await ended;
  actor.stop();
  endLook();
  for (const server of servers) server.close();
  await inspector.close();
  await Promise.allSettled([endGuard?.(), store.close(), shell.close(), etcd.close(), scheduler.close()]);
  log.info({ status: exitStatus }, 'daemon ended');
  return exitStatus;
}

interface RequiredSettings {
  readonly infraEtcd: readonly string[];
  readonly keyFile: string;
  readonly mesos: string;
  readonly network: string;
  readonly image: string;
  readonly socket: string | undefined;
}

function required({ infraEtcd, keyFile, mesos, network, image, socket }: Settings): RequiredSettings {
  const missing = Object.entries({ 'infra-etcd': infraEtcd, 'key-file': keyFile, mesos, network, image })
    .filter(([, value]) => value === undefined)
    .map(([flag]) => flag);
  if (infraEtcd === undefined || keyFile === undefined || mesos === undefined || network === undefined || image === undefined) {
    throw new UsageError(`settings are missing: ${missing.join(', ')}`, {
      next: 'Give them in the file, as options, or as REGENT_… variables.',
    });
  }
  return { infraEtcd, keyFile, mesos, network, image, socket };
}

interface Answers {
  readonly status: () => ClusterStatus;
  /** Tells a sentence after each step. */
  readonly rotate: (tell: (sentence: string) => void, signal: AbortSignal) => Promise<void>;
}

/** `GET /v1/status`, `POST /v1/tear-down`, `/v1/orders`, `/v1/rotate` (a JSON object a line), on a UNIX socket that only root can open. */
async function serveStatus(socket: string, { status, rotate }: Answers, actor: Actor<typeof clusterMachine>, log: Logger): Promise<Server> {
  let rotated: Promise<void> = Promise.resolve();
  const server = createServer((request, response) => {
    if (request.method === 'GET' && request.url === '/v1/status') {
      response.writeHead(200, { 'content-type': 'application/json' });
      const answer = status();
      response.end(nameHintsInJson(JSON.stringify(answer), answer.name));
    } else if (request.method === 'POST' && request.url === '/v1/tear-down') {
      actor.subscribe({
        complete: () => {
          response.writeHead(actor.getSnapshot().value === 'tornDown' ? 200 : 500);
          response.end('{}');
        },
      });
      actor.send({ type: 'cluster.tearDown' });
    } else if (request.method === 'POST' && request.url === '/v1/orders') {
      void textOf(request).then((text) => {
        const order = parseOrder(text);
        const isTaken = order !== null && actor.getSnapshot().can(order);
        response.writeHead(order === null ? 400 : 200, { 'content-type': 'application/json' });
        response.end(JSON.stringify({ state: status().state, isTaken }));
        if (isTaken) actor.send(order);
      }, log.warn.bind(log));
    } else if (request.method === 'POST' && request.url === '/v1/rotate') {
      // It stops where its caller has gone, and the next call goes on from there; a second caller waits for the first.
      const left = new AbortController();
      response.on('close', () => left.abort());
      const say = (line: object): void => void response.write(`${JSON.stringify(line)}\n`);
      response.writeHead(200, { 'content-type': 'application/x-ndjson' });
      rotated = rotated
        .then(() => rotate((sentence) => say({ sentence }), left.signal))
        .then(
          () => say({ done: true }),
          (error: unknown) => say({ error: toTell(error) }),
        )
        .finally(() => response.end());
    } else {
      response.writeHead(404);
      response.end();
    }
  });
  const failed = (error: unknown): void => log.error({ err: error }, 'the status socket failed');
  const mask = process.umask(0o077);
  await takePath(server, socket)
    .catch(failed)
    .finally(() => process.umask(mask));
  server.on('error', failed);
  return server;
}

function toTell(error: unknown): { readonly code: string; readonly message: string; readonly next?: string | undefined } {
  return error instanceof RegentError
    ? { code: error.code, message: error.message, next: error.next }
    : { code: 'REGENT_UNEXPECTED', message: wordsOf(error) };
}

function statusOf(
  facts: ClusterFacts,
  waits: readonly string[],
  decisions: readonly Decision[],
  inspector: string | null,
  times: ElectionTimes,
): Omit<ClusterStatus, 'snapshots'> {
  const { name, size, state, whole, frameworkId, exposure } = facts;
  const containers = Object.values(facts.containers).map(
    ({ name: carried, taskId, state: inner, agentId, address, containerId, etcd, sinceMs }) => ({
      name: carried,
      taskId,
      state: inner,
      agent: agentId === null ? null : (facts.agents[agentId]?.hostname ?? agentId),
      address,
      containerId,
      etcdMember: etcd.role,
      sinceMs,
    }),
  );
  return {
    name,
    size,
    state,
    whole,
    frameworkId,
    leader: facts.leader?.taskId ?? null,
    containers,
    exposure,
    decisions,
    waitingFor: whole ? [] : [...facts.waitingFor, ...waits],
    distrusted: Object.values(facts.agents).flatMap(({ distrusted }) => distrusted ?? []),
    electionTimes: times,
    starved: Object.values(facts.containers).flatMap(({ name: carried, taskId, cpuWaitMsPerS }) =>
      cpuWaitMsPerS === undefined ? [] : starvedSentence(carried ?? taskId, cpuWaitMsPerS),
    ),
    inspector,
    memoryBytes: process.memoryUsage.rss(),
    pid: process.pid,
  };
}
