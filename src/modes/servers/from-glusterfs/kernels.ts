/** Evacuates the containers of the earlier release from a control host, which reaches them as a daemon does. */
import { openAuthority } from '../../../adapters/ssh/authority.ts';
import { connect } from '../../../adapters/ssh/connection.ts';
import { acrossReload } from '../../../adapters/ssh/reload.ts';
import { nameAt } from '../../../domain/containers/naming.ts';
import type { LostVariable } from '../../../domain/jupyter/kernels.ts';
import { clusterEvacuation, supervisorOver, type ClusterEvacuation, type Supervisor } from '../../../operations/evacuate.ts';
import type { KernelWaitRequest } from '../../../operations/kernel-wait.ts';
import { createOutput } from '../../../util/output.ts';
import { withStore } from '../host-service/stored.ts';
import type { Placement } from '../part.ts';

export type EvacuationStep = keyof ClusterEvacuation;
/** What the workstation is sent meanwhile: text to print, or a variable for the command's result. */
export type Relayed = string | LostVariable;

export function evacuationOn(
  placement: Placement,
  wait: KernelWaitRequest,
  quiet: boolean,
  send: (line: string) => void,
): ClusterEvacuation {
  const relay = (message: Relayed): void => send(JSON.stringify(message));
  const output = { ...createOutput({ json: false, quiet, redraw: false }), err: relay, noteLost: relay };
  return clusterEvacuation(() => findSupervisors(placement), wait, output);
}

function findSupervisors(placement: Placement): Promise<readonly Supervisor[]> {
  const { name } = placement.deployment;
  return withStore(placement, async (store) => {
    const { intents, names } = await store.load();
    // The others have not been provisioned yet.
    const reachable = intents.filter(({ hostKeyFingerprint }) => hostKeyFingerprint !== null);
    if (reachable.length === 0) return [];
    const privateKeys = (await openAuthority(name, store)).daemonKeys.map(({ privateKey }) => privateKey);
    return reachable.map(({ taskId, address, hostKeyFingerprint: fingerprint }) =>
      supervisorOver(names.includes(taskId) ? nameAt(name, names.indexOf(taskId)) : taskId, async (command, timeoutMs) => {
        const connection = await acrossReload(() => connect({ host: address ?? '', port: 22, username: 'root', privateKeys, fingerprint }));
        try {
          return await connection.run(command, { signal: AbortSignal.timeout(timeoutMs) });
        } finally {
          connection.close();
        }
      }),
    );
  });
}
