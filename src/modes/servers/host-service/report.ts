/** Reports this host's state. Its probes are cheap, and do not hang while another host is down. */
import { realpathSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { basename } from 'node:path';
import type { Duplex } from 'node:stream';
import { probeGateway } from '../../../adapters/readiness.ts';
import { defaultSocketPath } from '../../../api/socket-path.ts';
import { openConnection } from '../../../api/transport.ts';
import { createEtcdJsonClient } from '../../../adapters/clients/etcd-json.ts';
import type { HostReport, ServiceStatus } from '../../../domain/monitoring/host-health.ts';
import type { Placement } from '../part.ts';
import { infraEtcdAccess } from '../parts/etcd-access.ts';
import { shareMount, storageOn } from '../parts/host-storage.ts';
import { unitStates } from './units.ts';
import { freeMibAt } from '../../../util/files.ts';
import { dataProblems, recordedEntries } from '../../../storage/data-folders/folder.ts';
import { dataHomeOf } from '../parts/data-folders.ts';
import { command } from '../../../util/process.ts';
import { withTimeout } from '../../../util/wait.ts';

const probeTimeoutMs = 2_000;
/** The share pauses for about 5 s when a host is lost. */
const mountTimeoutMs = 8_000;

/** Extra probes, by service name. A rejection counts as `false`. */
const probes: Readonly<Record<string, (placement: Placement) => Promise<boolean>>> = {
  async 'infra-etcd'(placement) {
    const access = infraEtcdAccess(placement, 'daemon');
    const ownMember = createEtcdJsonClient({ ...access, endpoints: access.endpoints.slice(0, 1) }, probeTimeoutMs);
    await ownMember.get(`/regent/${placement.deployment.name}/format`);
    return true;
  },
  share: async (placement) => placement.deployment.ceph === undefined || isShareResponsive(placement),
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
  const storage = storageOn(placement);
  const space = storage.space();
  const [services, brick, daemon] = await Promise.all([
    unitStates(placement).then((units) => Promise.all(units.map((unit) => probed(unit, placement)))),
    storage.replica(),
    connectToDaemon(deployment.name).then((connection) => connection?.destroy()),
  ]);
  return {
    version: basename(realpathSync(paths.runtime.sourceDir)),
    services,
    hasFloatingAddress: Object.values(networkInterfaces()).some((all) =>
      all?.some(({ address }) => address === deployment.floatingAddress),
    ),
    isDaemonActive: daemon !== undefined,
    brick,
    ...(space !== null && { space }),
    freeMib: freeMibAt(paths.data),
    data: recordedEntries(dataHomeOf(paths)),
    dataProblems: dataProblems(dataHomeOf(paths)),
  };
}

async function probed(service: ServiceStatus, placement: Placement): Promise<ServiceStatus> {
  const responds = service.state !== 'active' || (await probes[service.name]?.(placement).catch(() => false));
  return responds === false ? { ...service, state: 'unresponsive' } : service;
}

/** A program that waits for a frozen client cannot be killed, so reports share one check. */
let mountCheck: Promise<boolean> | undefined;

async function isShareResponsive({ paths }: Placement): Promise<boolean> {
  // An unmounted or evicted client cannot list it.
  const list = (): Promise<string> => command('find', [shareMount(paths), '-mindepth', '1', '-print', '-quit'], { timeoutMs: Infinity });
  mountCheck ??= list()
    .then(Boolean, () => false)
    .finally(() => (mountCheck = undefined));
  return (await withTimeout(mountCheck, mountTimeoutMs)) === true;
}
