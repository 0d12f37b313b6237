/** Reports this host's state. Its probes are cheap, and do not hang while another host is down. */
import { realpathSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { basename } from 'node:path';
import type { Duplex } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { healBacklog } from '../../../adapters/heal-backlog.ts';
import { probeGateway } from '../../../adapters/readiness.ts';
import { defaultSocketPath } from '../../../api/socket-path.ts';
import { openConnection } from '../../../api/transport.ts';
import { createEtcdJsonClient } from '../../../adapters/clients/etcd-json.ts';
import type { HostReport, ServiceStatus } from '../../../domain/monitoring/host-health.ts';
import { isControlHost } from '../deployment.ts';
import type { Placement } from '../part.ts';
import { infraEtcdAccess } from '../parts/etcd-access.ts';
import { isBrickOnline } from '../parts/gluster/brick.ts';
import { mountSourceOf } from '../parts/gluster/client.ts';
import { glusterLayout, usesGluster } from '../parts/gluster/layout.ts';
import { underReplicatedFiles } from '../parts/gluster/open-files.ts';
import { unitStates } from './units.ts';
import { freeMibAt } from '../../../util/files.ts';
import { dataProblems, recordedEntries } from '../../../storage/data-folders/folder.ts';
import { dataHomeOf } from '../parts/data-folders.ts';
import { command } from '../../../util/process.ts';

const probeTimeoutMs = 2_000;
/** The share pauses for about 4 s when a host is lost. */
const mountTimeoutMs = 8_000;

/** Extra probes, by service name. A rejection counts as `false`. */
const probes: Readonly<Record<string, (placement: Placement) => Promise<boolean>>> = {
  async 'infra-etcd'(placement) {
    const access = infraEtcdAccess(placement, 'daemon');
    const ownMember = createEtcdJsonClient({ ...access, endpoints: access.endpoints.slice(0, 1) }, probeTimeoutMs);
    await ownMember.get(`/regent/${placement.deployment.name}/format`);
    return true;
  },
  async gateway({ host, deployment }) {
    return (await probeGateway({ listen: `${host.address}:${deployment.ports.gateway}`, tlsCert: '' })).reason !== 'gateway_unreachable';
  },
};

/** Connects to this host's daemon; `null` unless it is active, because a standby does not listen. */
function connectToDaemon(name: string): Promise<Duplex | null> {
  return openConnection({ socket: defaultSocketPath(name) }, AbortSignal.timeout(probeTimeoutMs)).catch(() => null);
}

export async function reportHost(placement: Placement): Promise<HostReport> {
  const { deployment, paths } = placement;
  const [services, brick, mount, daemon] = await Promise.all([
    unitStates(placement).then((units) => Promise.all(units.map((unit) => probed(unit, placement)))),
    brickOf(placement),
    mountOf(placement),
    connectToDaemon(deployment.name).then((connection) => connection?.destroy()),
  ]);
  return {
    version: basename(realpathSync(paths.runtime.sourceDir)),
    services: services.map((service) => (service.name === 'share' && mount === null ? { ...service, state: 'unresponsive' } : service)),
    hasFloatingAddress: Object.values(networkInterfaces()).some((all) =>
      all?.some(({ address }) => address === deployment.floatingAddress),
    ),
    isDaemonActive: daemon !== undefined,
    brick,
    ...mount,
    freeMib: freeMibAt(paths.data),
    data: recordedEntries(dataHomeOf(paths)),
    dataProblems: dataProblems(dataHomeOf(paths)),
  };
}

async function probed(service: ServiceStatus, placement: Placement): Promise<ServiceStatus> {
  const responds = service.state !== 'active' || (await probes[service.name]?.(placement).catch(() => false));
  return responds === false ? { ...service, state: 'unresponsive' } : service;
}

async function brickOf(placement: Placement): Promise<HostReport['brick']> {
  if (!isControlHost(placement.host) || !usesGluster(placement.deployment)) return null;
  const pendingHeals = await healBacklog(glusterLayout(placement.paths).brick).catch(() => null);
  return { isOnline: pendingHeals !== null && (await isBrickOnline(placement)), pendingHeals: pendingHeals ?? 0 };
}

/** A program that waits for a frozen client cannot be killed, so reports share one check. */
let openFilesCheck: Promise<readonly string[] | null> | undefined;

/** Reports the state of this host's share mount. Resolves to `null` if the share's client does not respond. */
async function mountOf({ deployment, paths }: Placement): Promise<Pick<HostReport, 'underReplicatedFiles' | 'hasOutdatedMount'> | null> {
  const { share } = glusterLayout(paths);
  const source = usesGluster(deployment) ? mountSourceOf(share) : undefined;
  if (source === undefined) return {};
  openFilesCheck ??= underReplicatedFiles(command, share).finally(() => (openFilesCheck = undefined));
  const files = await Promise.race([openFilesCheck, delay(mountTimeoutMs, undefined, { ref: false })]).catch(() => undefined);
  if (files === undefined) return null;
  return { ...(files !== null && { underReplicatedFiles: files }), ...(!source.startsWith('/') && { hasOutdatedMount: true }) };
}
