/** Restarts the gateway while a spare one serves on the same port (see src/gateway/handover.ts). */
import { existsSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { servicesFolder, type LocalCluster } from '../description.ts';
import { addService, removeService, servicePid, signalService, startService } from '../host/services.ts';
import { awaitServices, stopProcess, restartService } from './services.ts';
import { attempt } from '../../../util/attempt.ts';

const spare = 'gateway-spare';
/** Longer than the gateway waits for its open requests. */
const retiresWithinMs = 35_000;
/** Since Linux 5.14: connections that a closing listener has not yet accepted move to another listener, instead of being reset. */
const migrateSwitch = '/proc/sys/net/ipv4/tcp_migrate_req';

/** Call this early, because the supervisor finds a new service only after up to 5 s. */
export function prepareSpareGateway(cluster: LocalCluster): void {
  const folder = servicesFolder(cluster);
  addService(folder, cluster.logDir, { name: spare, command: [join(folder, 'gateway/run')] });
}

/** @param isOutdated whether the gateway must restart. If not, only a spare that is left over is removed */
export async function switchGateway(cluster: LocalCluster, copy: string, port: number, isOutdated: boolean): Promise<void> {
  const folder = servicesFolder(cluster);
  const listens = (service: string): boolean => isListening(servicePid(folder, service), port);
  const awaitListening = (service: string): Promise<void> =>
    awaitServices(cluster, [service], copy, () => (listens(service) ? null : `${service} does not listen on port ${port}`));

  if (isOutdated) {
    if (!listens(spare)) {
      await restartService(cluster, spare);
      await awaitListening(spare);
    }
    await retire(cluster, 'gateway');
    await startService(folder, 'gateway');
  }
  await awaitListening('gateway');
  if (listens(spare)) {
    signalService(folder, spare, 'once');
    await retire(cluster, spare);
  }
  await removeService(folder, spare);
}

async function retire(cluster: LocalCluster, service: string): Promise<void> {
  const isOff = existsSync(migrateSwitch) && readFileSync(migrateSwitch, 'utf8').trim() === '0';
  const reset = (): void => {
    if (isOff) writeFileSync(migrateSwitch, '0');
  };
  process.once('exit', reset);
  try {
    if (isOff) writeFileSync(migrateSwitch, '1');
    await stopProcess(cluster, service, 'USR2', retiresWithinMs);
  } finally {
    process.off('exit', reset);
    reset();
  }
}

/** Connecting to the port would not show which of the two gateways listens. */
function isListening(pid: number | null, port: number): boolean {
  const sockets = readFileSync('/proc/net/tcp', 'utf8')
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter(([, local = '', , state]) => state === '0A' && Number.parseInt(local.slice(-4), 16) === port)
    .map((fields) => `socket:[${fields[9]}]`);
  const descriptors = attempt(() => readdirSync(`/proc/${pid}/fd`)) ?? [];
  return descriptors.some((fd) => sockets.includes(attempt(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) ?? ''));
}
