/** The gateway and the daemons of a local cluster. */
import { join } from 'node:path';
import { loginKeyOf } from '../../../adapters/store/login-key.ts';
import { routeSignerOf } from '../../../adapters/store/route-key.ts';
import { inspectorPath, parseInspect, type Settings } from '../../../domain/settings.ts';
import { daemonProgram } from '../../../host/daemon.ts';
import { gatewayProgram, type Gateway } from '../../../host/gateway.ts';
import type { Runtime } from '../../../host/program.ts';
import { replaceFile } from '../../../util/files.ts';
import { keyPath, loginKeyPath } from '../access/cluster-files.ts';
import { infraEtcdOf } from '../control-plane/infra-etcd.ts';
import { clusterPaths, servicesFolder, type LocalCluster } from '../description.ts';
import { addService, type Service } from '../host/services.ts';
import { daemonNames } from '../settings/settings.ts';
import { upgradeRecordFile } from '../upgrade/record.ts';

/** @param handoverFile while it exists, a second gateway may listen on the same port */
export function clusterServices(
  runtime: Runtime,
  cluster: Gateway & Partial<Pick<Settings, 'inspect' | 'standbys'>>,
  handoverFile = upgradeRecordFile(cluster.name),
): readonly Service[] {
  const { name, standbys = 0, inspect = 'off' } = cluster;
  const { run } = clusterPaths(name);
  // The relay gives the inspector one address, whichever daemon is active.
  const relay = { listen: inspect, socket: inspectorPath(join(run, 'daemon.sock')) };
  const { command, env } = gatewayProgram(runtime, { ...cluster, ...(standbys > 0 && parseInspect(inspect) !== null && { relay }) });
  return [
    { name: 'gateway', command, env: { ...env, GATEWAY_HANDOVER_FILE: handoverFile } },
    ...daemonNames(standbys).map((daemon) => ({ name: daemon, ...daemonProgram(runtime, join(run, 'regent.yaml')) })),
  ];
}

/** Writes the services of the gateway and the daemons, and returns their names. Running services are not restarted. */
export function addClusterServices(cluster: LocalCluster, runtime: Runtime, settings: Settings, handoverFile?: string): readonly string[] {
  const access = { infraEtcd: infraEtcdOf(cluster, 'gateway'), pool: cluster.pool, signer: routeSignerOf(keyPath(cluster.name)) };
  const loginKeyFile = settings.logins === true ? loginKeyPath(cluster.name) : undefined;
  if (loginKeyFile !== undefined)
    replaceFile(loginKeyFile, loginKeyOf({ name: cluster.name, keyFile: keyPath(cluster.name) }), { mode: 0o600 });
  const services = clusterServices(runtime, { ...settings, ...access, loginKeyFile }, handoverFile);
  for (const service of services) addService(servicesFolder(cluster), cluster.logDir, service);
  return services.map(({ name }) => name);
}
