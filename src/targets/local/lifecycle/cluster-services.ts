/** The gateway and the daemons of a local cluster. */
import { join } from 'node:path';
import { inspectorPath, parseInspect, type Settings } from '../../../domain/settings.ts';
import { daemonProgram } from '../../../provision/daemon.ts';
import { gatewayProgram, type Gateway } from '../../../provision/gateway.ts';
import type { Runtime } from '../../../provision/program.ts';
import { clusterPaths } from '../description.ts';
import type { Service } from '../host/services.ts';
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
