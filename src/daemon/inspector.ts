/** Attaches the inspector to the daemon, and derives the facts that it and the status show. */
import { randomUUID } from 'node:crypto';
import type { Logger } from 'pino';
import { attachInspector } from '#inspector/attach.ts';
import { realClock as clock } from '#inspector/real-clock.ts';
import { defaultSocketPath } from '../api/socket-path.ts';
import type { Failover } from '../domain/monitoring/failovers.ts';
import { nameHints } from '../domain/hint.ts';
import { describeMasters } from '../domain/mesos/masters.ts';
import { inspectorPath } from '../domain/settings.ts';
import { slotOf } from '../domain/mesos/task-id.ts';
import { builtPage } from '../inspector/built-page.ts';
import { createClusterFacts } from '../inspector/cluster-facts.ts';
import type { ClusterFacts } from '../inspector/facts.ts';
import { createGateways } from '../inspector/gateways.ts';
import { isQuiet } from '../inspector/health.ts';
import { eventSchemas } from '../machines/shared/event-schemas.ts';
import { readCachedFile } from '../util/file-cache.ts';
import { TlsFiles } from '../util/tls-files.ts';
import type { Adapters } from './adapters.ts';
import type { ClusterActor } from './cluster-logic.ts';
import { Sightings } from './history/sightings.ts';
import type { DaemonSettings } from './settings.ts';

export interface Inspection {
  readonly inspector: ReturnType<typeof attachInspector>;
  readonly gateways: ReturnType<typeof createGateways>;
  /** The inspector's certificate; `null` without TLS. */
  readonly tls: TlsFiles | null;
  readonly facts: () => ClusterFacts;
  readonly sightings: Sightings;
  /** Adds the latest failover to the facts, so that the page and recordings show the figures of the history. */
  readonly showFailover: (failover: Failover) => void;
  /** Continues the labels of the previous daemon, which called these containers NAME-0. */
  readonly showAsLeader: (taskIds: readonly string[]) => void;
}

export function createInspection(settings: DaemonSettings, adapters: Adapters, log: Logger, actor: () => ClusterActor): Inspection {
  const { authority, etcdAuthority } = adapters;
  const { jupyterToken, cookieSecret, inspectorToken, controlToken } = adapters.secrets;
  const { tlsCert, tlsKey } = settings;
  // A bad certificate must not keep a restarted daemon from repairing the cluster.
  const tls = tlsCert === undefined || tlsKey === undefined ? null : new TlsFiles(tlsCert, tlsKey, { allowInvalid: true });
  const run = randomUUID();
  const gateways = createGateways(clock, () => inspector.factsChanged());
  const inherited: string[] = [];
  const factsOf = createClusterFacts({
    clock,
    masters: describeMasters(settings.mesos),
    daemon: { id: run, pid: process.pid },
    gateways: gateways.now,
    takeShownAsLeader: () => inherited.splice(0),
  });
  let latest: Pick<ClusterFacts, 'failover'> = {};
  const facts = (events?: readonly unknown[]): ClusterFacts => ({ ...factsOf(actor().getSnapshot(), events), ...latest });
  const showFailover = (failover: Failover): void => {
    latest = { failover };
    inspector.factsChanged();
  };
  const showAsLeader = (taskIds: readonly string[]): void => {
    inherited.push(...taskIds);
    inspector.factsChanged();
  };
  const inspector = attachInspector({
    clock,
    run,
    title: settings.name,
    source: 'daemon',
    token: inspectorToken,
    secrets: [
      jupyterToken,
      cookieSecret,
      ...authority.secrets,
      etcdAuthority.privateKey,
      readCachedFile(settings.keyFile).content.toString(),
    ],
    control: controlToken === null ? null : { token: controlToken, schemas: eventSchemas },
    ...builtPage(settings.name),
    rewrite: (text) => nameHints(text, settings.name),
    isIdKey: (key) => slotOf(key) !== null,
    hostNames: settings.hostNames ?? [],
    ...(settings.standbys > 0 && settings.socket !== defaultSocketPath(settings.name) && { path: inspectorPath(settings.socket) }),
    ...(tls !== null && settings.isInspectorTunnelled !== true && { tls: tls.pair }),
    routine: ['leaderWatch', 'daemonLease'],
    isQuiet,
    facts,
    onTrouble: (message, error) => log.warn({ err: error }, message),
  });
  return { inspector, gateways, tls, facts, sightings: new Sightings(Date.now), showFailover, showAsLeader };
}
