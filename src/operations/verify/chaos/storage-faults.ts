/** Faults of the shared storage, for `chaos mix`. */
import { RegentError } from '../../../domain/errors.ts';
import type { InjectedFault, Fault, FaultContext } from './faults.ts';

type Processes = readonly { readonly role: string; readonly pid?: number | null }[];

async function killOne({ cluster, pick }: FaultContext, list: () => Promise<Processes>, description: string): Promise<InjectedFault> {
  const processes = await list();
  if (processes.length === 0) throw new RegentError('REGENT_CHAOS', `the cluster has no ${description}`);
  const { role, pid } = pick(processes);
  if (pid == null) throw new RegentError('REGENT_BUSY', `${role} has not recovered from an earlier fault`);
  cluster.parts.signal(pid, 'SIGKILL');
  const currentPid = async (): Promise<number | null> => (await list()).find((part) => part.role === role)?.pid ?? null;
  return {
    did: `SIGKILL to the ${description} ${role}, process ${pid}`,
    effect: { kind: 'partFailed', title: 'F4', part: role },
    hasTakenEffect: async () => (await currentPid()) !== pid,
    successor: {
      what: `restarted ${description}`,
      isDone: async () => ![null, pid].includes(await currentPid()),
      finish: () => Promise.resolve([]),
    },
  };
}

export const killReplica: Fault = {
  changesLeader: false,
  async inject(context) {
    const replicas = await context.cluster.parts.states('replica');
    if (replicas.length === 0) throw new RegentError('REGENT_CHAOS', 'the share is a single folder, so it has no replica to kill');
    if (replicas.some(({ state }) => state !== 'online')) throw new RegentError('REGENT_BUSY', 'a replica is still offline');
    return killOne(context, () => context.cluster.parts.states('replica'), 'storage replica');
  },
};

export const killStorageClient: Fault = {
  changesLeader: false,
  inject: (context) =>
    killOne(context, () => Promise.resolve(context.cluster.parts.list().filter(({ role }) => role.startsWith('share-'))), 'storage client'),
};
