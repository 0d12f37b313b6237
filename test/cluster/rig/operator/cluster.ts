/**
 * A cluster of `run` and `gateway`, started from one file. Its Mesos, Calico and storage are local infrastructure of another name, so no
 * description, state folder or service exists for the cluster itself.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { ApiClient } from '../../../../src/api/client.ts';
import { defaultSocketPath } from '../../../../src/api/socket-path.ts';
import { localSettings } from '../../../../src/modes/local/lifecycle/start-settings.ts';
import { readSettings } from '../../../../src/domain/settings.ts';
import type { ClusterStatus } from '../../../../src/domain/monitoring/status.ts';
import { readDescription, type LocalCluster } from '../../../../src/modes/local/description.ts';
import { infraEtcdOf } from '../../../../src/modes/local/control-plane/infra-etcd.ts';
import { mesosCredentials } from '../../../../src/modes/local/control-plane/mesos-credentials.ts';
import { runQuietly } from '../../../../src/util/phase.ts';
import { provisionCluster } from '../../../../src/modes/local/lifecycle/up.ts';
import { clusterName } from '../../../support/cluster-name.ts';
import { regent, startRegent, type Background } from '../../../support/api/processes.ts';
import { until } from '../../../support/deadline.ts';
import { freePort, freePorts } from '../../../support/free-ports.ts';

export const name = clusterName('api');
const siteName = clusterName('apis');
export const scratch = mkdtempSync(join(tmpdir(), 'regent-operator-'));
export const config = join(scratch, 'regent.yaml');
export const socket = defaultSocketPath(name);
export const apiListen = `127.0.0.1:${await freePort()}`;
export const metricsPorts = await freePorts(2);
export const api = new ApiClient({ socket });
const programs: Background[] = [];

export const site = (): LocalCluster => readDescription(siteName) ?? assert.fail('the infrastructure is not up');

export async function startCluster(): Promise<void> {
  const settings = readSettings([{ place: String, values: { name: siteName } }]);
  const cluster = await provisionCluster(await localSettings({ settings, imageInputs: {}, runningImage: null }, runQuietly, () => {}));
  const etcd = infraEtcdOf(cluster, 'root');
  const mesos = mesosCredentials(cluster.runDir);
  const document = {
    name,
    mesos: cluster.mesosMaster,
    'mesos-principal': mesos.principal,
    'mesos-secret-file': mesos.secretFile,
    image: cluster.image,
    mem: 512,
    // No test here measures a failover, and each new container would preload Jupyter.
    standby: 'cold',
    network: cluster.network,
    'infra-etcd': etcd.endpoints,
    'infra-etcd-ca': etcd.ca,
    'infra-etcd-cert': etcd.cert,
    'infra-etcd-key': etcd.key,
    'infra-etcd-login': etcd.login,
    'key-file': join(scratch, 'key'),
    listen: `127.0.0.1:${await freePort()}`,
    'api-listen': apiListen,
    metrics: `127.0.0.1:${metricsPorts[0]}`,
    'on-quorum-loss': 'ask',
    // Every disk counts as nearly full.
    'min-free-disk': 2 ** 30,
  };
  writeFileSync(config, stringify(document));
  programs.push(startRegent('gateway', '--config', config));
  await startDaemon();
}

export async function startDaemon(): Promise<void> {
  programs.push(startRegent('run', '--config', config));
  await healthy();
}

export const daemon = (): Background => programs.at(-1) ?? assert.fail('no daemon was started');

export function healthy(isAwaited: (status: ClusterStatus) => boolean = () => true): Promise<ClusterStatus> {
  const check = (): Promise<ClusterStatus | null> =>
    api.status().then(
      (status) => (status.whole && isAwaited(status) ? status : null),
      () => null,
    );
  return until('the cluster is healthy', check, 120_000, 250).catch(() =>
    assert.fail(`the cluster did not reach the awaited state:\n${programs.map(({ output }) => output().slice(-3_000)).join('\n')}`),
  );
}

export async function removeCluster(): Promise<void> {
  await Promise.all(programs.map((program) => program.stop()));
  for (const path of [socket, scratch]) rmSync(path, { recursive: true, force: true });
  await regent('down', '--name', siteName, '--purge');
}
