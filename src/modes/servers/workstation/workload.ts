/** What a deploy asks of the active daemon. */
import { egressOf, settingsOf } from '../deployment.ts';
import type { Server } from '../server.ts';
import type { Workload } from '../steps/session.ts';
import { RegentError, errorMessageOf } from '../../../domain/errors.ts';
import { externalMesosMemoryMib } from '../../../domain/settings/topics/cluster.ts';
import { isOperational, type ClusterStatus } from '../../../domain/monitoring/status.ts';
import { changeOf } from '../../../operations/change-request.ts';
import { untilMoved, type KernelWaitRequest } from '../../../operations/kernel-wait.ts';
import type { Output } from '../../../util/output.ts';
import { rollOut } from '../../../operations/rollout.ts';
import { RelayedApi } from './relayed-api.ts';
import { provisionedFlags } from '../../../domain/settings/effects.ts';
import { nextGeneration } from '../../../domain/changes/changes.ts';
import { isAdvancing } from '../../../domain/changes/rollout.ts';
import { etcdLimits } from '../../../domain/etcd/etcd-limits.ts';

export function workloadOf(servers: readonly Server[], timeoutMs: number, output: Output, wait: KernelWaitRequest = {}): Workload {
  const api = new RelayedApi(servers);
  const probe = (): Promise<ClusterStatus> => new RelayedApi(servers, 0).status();
  return {
    problem: () => probe().then((status) => (isOperational(status) ? null : (status.waitingFor[0] ?? status.state)), errorMessageOf),
    isPaused: () =>
      probe().then(
        ({ tags }) => tags.includes('paused'),
        () => false,
      ),

    async drain({ name }) {
      await api.order({ type: 'agent.drain', hostname: name, ...wait });
      const isVacant = ({ containers }: ClusterStatus): boolean => containers.every(({ agent }) => agent !== name);
      await untilMoved(api, timeoutMs, output)((status) => isVacant(status) && isOperational(status));
    },

    async undrain(names) {
      const { drained = [] } = await api.status();
      for (const name of drained) if (names.includes(name)) await api.order({ type: 'agent.undrain', hostname: name });
    },

    async change(deployment, flags) {
      const settings = settingsOf(deployment);
      const { nodes, mem = externalMesosMemoryMib } = settings;
      const scale = async (): Promise<void> => {
        await api.order({ type: 'cluster.scale', size: nodes, ...wait });
        await untilMoved(api, timeoutMs, output)((status) => status.size === nodes && isOperational(status));
      };
      const { size, applied, rollout } = await api.status();
      // An interrupted deploy may have started the rollout.
      const isResumed = isAdvancing(rollout) && rollout?.to.generation === rollout?.id;
      const generation = isResumed ? rollout?.id : nextGeneration(rollout);
      const provisioned = provisionedFlags.filter((flag) => flags.includes(flag));
      const change = {
        // Also set the image if the daemon runs another one, because the hosts keep only the deployed image.
        ...((flags.includes('image') || applied?.image !== deployment.image.tag) && { image: deployment.image.tag }),
        ...(provisioned.length > 0 && { generation }),
        ...(flags.includes('etcd-quota') && {
          etcdQuotaMib: etcdLimits(flags.includes('mem') ? mem : (applied?.memMib ?? mem), settings.etcdQuota).quotaMib,
        }),
        ...changeOf({ ...settings, mem, egress: egressOf(deployment).split(',') }, (flag) => flags.includes(flag)),
      };
      // Scale down before the rollout and up after it, so that it replaces as few containers as possible.
      if (flags.includes('nodes') && nodes < size) await scale();
      if (Object.keys(change).length > 0)
        await rollOut(api, { ...change, ...wait }, output).catch((error: unknown) => {
          const next = `New containers still get the file's ${provisioned.join(', ')}. Correct or revert that, and deploy again.`;
          throw error instanceof RegentError && provisioned.length > 0 ? Object.assign(error, { next }) : error;
        });
      if (flags.includes('nodes') && nodes > size) await scale();
    },
  };
}
