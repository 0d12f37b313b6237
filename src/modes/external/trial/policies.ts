/**
 * The Calico policies that the daemon would write, for the trial's containers alone. They are attached to an etcd lease, so they also
 * disappear if the command is killed.
 */
import { labelEndpoints } from '../../../adapters/calico/container-endpoints.ts';
import { isolationPolicy } from '../../../adapters/calico/isolation.ts';
import { policyNames, readPolicies, storePolicy } from '../../../adapters/calico/policies.ts';
import type { EtcdJsonClient } from '../../../adapters/clients/etcd-json.ts';
import { sourceAddresses } from '../../../adapters/clients/source-address.ts';
import type { DaemonSettings } from '../../../daemon/settings.ts';
import { admissionPolicy } from '../../../protocols/calico/admission.ts';
import type { PolicySpec } from '../../../protocols/calico/resources.ts';
import { controlPlaneOf } from '../../../host/control-plane.ts';

/** Longer than the containers outlive a killed command. */
const leaseSeconds = 45;
const keepAliveMs = 5_000;

export interface TrialPolicies {
  /** Must precede the first launch, so that no container is ever unconfined. */
  isolate(): Promise<void>;
  admitThisHost(containers: Parameters<typeof labelEndpoints>[2]): Promise<void>;
  remove(): Promise<void>;
}

/** @param prefix the prefix of the trial's task ids */
export function trialPolicies(etcd: EtcdJsonClient, settings: DaemonSettings, prefix: string): TrialPolicies {
  const { name: cluster, network } = settings;
  let lease: Promise<string> | undefined;
  let timer: NodeJS.Timeout | undefined;
  const store = async (direction: string, spec: PolicySpec): Promise<void> => {
    const id = await (lease ??= etcd.grantLease(leaseSeconds));
    timer ??= setInterval(() => void etcd.keepAlive(id).catch(() => undefined), keepAliveMs).unref();
    const selector = `${spec.selector} && regent-task starts with '${prefix}'`;
    // Policies of equal order apply by name. These must precede those of a running daemon, which admits only its own host.
    await storePolicy(etcd, `doctor-${prefix}${direction}`, { ...spec, selector }, 'replace', id);
  };
  return {
    async isolate() {
      const { neededPorts, agents = [] } = await controlPlaneOf(settings);
      const nets = agents.length === 0 ? undefined : agents.map(({ address }) => `${address}/32`);
      await store('egress', isolationPolicy(cluster, network, neededPorts, nets));
    },
    async admitThisHost(containers) {
      await labelEndpoints(etcd, cluster, containers);
      const sources = await sourceAddresses(containers.map(({ address }) => address));
      const admission = {
        cluster,
        network,
        clients: sources.map((address) => ({ role: 'daemon', address }) as const),
        containers: containers.map(({ address, taskId }) => ({ address, labels: { 'regent-cluster': cluster, 'regent-task': taskId } })),
      };
      const stored = await readPolicies(etcd);
      const policies = stored.policies.filter(({ metadata }) => metadata.name !== `default.${policyNames(cluster).admission}`);
      await store('ingress', admissionPolicy(admission, { ...stored, policies }));
    },
    async remove() {
      clearInterval(timer);
      const id = await lease?.catch(() => undefined);
      if (id !== undefined) await etcd.revokeLease(id);
    },
  };
}
