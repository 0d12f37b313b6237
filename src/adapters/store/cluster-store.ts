/** The daemon's state in the infra etcd. Every write compares the daemon lock, so a deposed daemon changes nothing. */
import { RegentError } from '../../domain/errors.ts';
import { closing, initialRoute } from '../../domain/jupyter/jupyter-route.ts';
import { defaultCommands } from '../../domain/changes/operator-commands.ts';
import type { ClusterStore, LaunchIntent, StoredCluster } from '../../ports/cluster-store.ts';
import type { IncidentStore } from '../../ports/incident-store.ts';
import { unchangedGuard, connect, type ClusterStoreOptions } from './connection.ts';
import { createDaemonLock, type StoreLock } from './daemon-lock.ts';
import { createFencedWrites, type FencedWrites } from './fenced-writes.ts';
import { awaitGateways } from './gateway-reports.ts';
import { createIncidentStore } from './incident-store.ts';
import { listState } from './list-state.ts';
import { createRouteStore } from './route-store.ts';
import { createSecretStore } from './secret-store.ts';
import { createTamperCheck } from './tamper-check.ts';
import {
  isCorrupt,
  parseFrameworkId,
  parseIntent,
  parseMarker,
  parseNames,
  parseCommands,
  parseRollout,
  parseSurvivor,
  readValue,
} from './values.ts';

export function createClusterStore(options: ClusterStoreOptions): ClusterStore & IncidentStore & Pick<StoreLock, 'standby'> {
  const connection = connect(options);
  const { etcd, key, mirror, checkFormat, unreachable } = connection;
  const lock = createDaemonLock(connection, () => writes.restore());
  const tamperCheck = createTamperCheck(connection);
  const writes: FencedWrites = createFencedWrites(connection, lock, tamperCheck);
  const { write } = writes;
  const { closeLostRoute, effectiveRoute, readVerifiedRoute, ...route } = createRouteStore(connection, lock, tamperCheck, writes);
  const put = (path: string, value: unknown): Promise<void> => write([{ put: path, value: JSON.stringify(value) }]);

  return {
    ...route,
    ...createSecretStore(connection, writes),
    ...createIncidentStore(connection, lock),
    lock,
    holdsLease: lock.isHeld,
    standby: lock.standby,
    close: lock.release,
    awaitGateways: (epoch, signal) => awaitGateways(connection, epoch, signal),

    async load(): Promise<StoredCluster> {
      await checkFormat();
      const [frameworkId, names, route, commands, rollout, marker, intents, secrets] = await Promise.all([
        etcd.get(key.frameworkId),
        etcd.get(key.names),
        etcd.get(key.route),
        etcd.get(key.commands),
        etcd.get(key.rollout),
        etcd.get(key.marker),
        etcd.list(key.intents),
        etcd.list(key.secrets),
      ]).catch(unreachable);
      const stored = {
        frameworkId: frameworkId === null ? null : readValue(frameworkId, parseFrameworkId),
        names: names === null ? [] : readValue(names, parseNames),
        commands: commands === null ? defaultCommands : readValue(commands, parseCommands),
        ...(rollout !== null && { rollout: readValue(rollout, parseRollout) }),
        // Without a readable marker, the share is marked again.
        ...(marker !== null && !isCorrupt(marker) && { marker: readValue(marker, parseMarker) }),
        intents: intents.keys.map((entry) => readIntent(entry)),
      };
      const known = route === null ? null : readVerifiedRoute(route);
      // The framework id is stored before any launch. Without it, Mesos would report every task of the cluster as gone.
      if (stored.frameworkId === null && stored.intents.length > 0)
        throw new RegentError(
          'REGENT_STORE_CORRUPT',
          `the key ${key.frameworkId} is missing in the infra etcd, though ${stored.intents.length} containers are recorded there`,
          {
            next:
              `Restore it with \`etcdctl put ${key.frameworkId} '"ID"'\`; the id is in the Mesos master's list of frameworks. ` +
              `If none of the containers is running, delete ${key.intents} instead.`,
          },
        );
      // Without the lock, the generation and the route below are placeholders, on which a daemon must never act.
      if (lock.isLost()) lock.require();
      const trusted = [frameworkId, names, commands, rollout, known === null ? null : route].filter((found) => found !== null);
      mirror.recordRead([...trusted, ...intents.keys, ...secrets.keys]);
      return {
        generation: lock.charge === null ? '0' : intents.revision,
        ...stored,
        route: known ?? (lock.charge === null ? initialRoute : await closeLostRoute().catch(unreachable)),
      };
    },

    async peek() {
      const { keys } = await listState(etcd, connection.prefix).catch(unreachable);
      const [route, commands] = [key.route, key.commands].map((path) => keys.find((found) => found.key === path));
      return {
        route: (route && readVerifiedRoute(route)) ?? initialRoute,
        commands: commands === undefined ? defaultCommands : readValue(commands, parseCommands),
        intents: keys.filter((found) => found.key.startsWith(key.intents)).map((found) => readIntent(found)),
      };
    },

    saveFrameworkId: (frameworkId) => put(key.frameworkId, frameworkId),
    saveIntent: (intent) => put(`${key.intents}${intent.taskId}`, intent),
    deleteIntent: (taskId) => write([{ delete: `${key.intents}${taskId}` }]),
    saveNames: (names) => put(key.names, names),
    saveCommands: (commands) => put(key.commands, commands),
    saveRollout: (rollout) => put(key.rollout, rollout),
    saveMarker: (marker) => put(key.marker, marker),
    saveSurvivor: (survivor) => put(key.survivor, survivor),
    readSurvivor: () => etcd.get(key.survivor).then((entry) => entry && readValue(entry, parseSurvivor), unreachable),
    hasServed: () => etcd.get(key.served).then((entry) => entry !== null, unreachable),
    forgetServed: () => write([{ delete: key.served }]),

    async erase() {
      for (;;) {
        lock.require();
        const [{ keys }, entry] = await Promise.all([etcd.list(key.intents), etcd.get(key.route)]).catch(unreachable);
        const route = effectiveRoute(entry === null || isCorrupt(entry) ? null : entry);
        const close = route.container === null ? [] : [{ put: key.route, value: tamperCheck.signed(closing(route)) }];
        const unchanged = unchangedGuard(key.route, entry);
        const operations = [
          ...close,
          ...keys.map(({ key: path }) => ({ delete: path })),
          { delete: key.frameworkId },
          { delete: key.names },
          { delete: key.commands },
          { delete: key.rollout },
          { delete: key.survivor },
          { delete: key.served },
          { delete: key.marker },
        ];
        mirror.forgetDeleted(operations);
        const done = await etcd
          .transaction([{ key: key.daemon, createRevision: lock.require().createRevision }, unchanged], operations)
          .catch(unreachable);
        if (done) return mirror.recordWritten(operations);
        // Either the route changed or this daemon was deposed. An empty write throws in the second case.
        await write([]);
      }
    },
  };
}

/** Parses an intent, and checks that its key matches its task id. */
function readIntent(entry: { readonly key: string; readonly value: string }): LaunchIntent {
  return readValue(entry, (value) => {
    const intent = parseIntent(value);
    return intent !== undefined && entry.key.endsWith(`/${intent.taskId}`) ? intent : undefined;
  });
}
