/** Faults of the shared storage, for `chaos mix`. */
import { RegentError } from '../../domain/errors.ts';
import { maxReplica } from '../../targets/local/bricks.ts';
import type { Done, Fault, Scene } from './faults.ts';

type Processes = readonly { readonly role: string; readonly pid?: number | null }[];

async function killOne({ world, pick }: Scene, list: () => Promise<Processes>, description: string): Promise<Done> {
  const processes = await list();
  if (processes.length === 0) throw new RegentError('REGENT_CHAOS', `the cluster has no ${description}`);
  const { role, pid } = pick(processes);
  if (pid == null) throw new RegentError('REGENT_BUSY', `${role} has not recovered from an earlier fault`);
  world.parts.signal(pid, 'SIGKILL');
  const currentPid = async (): Promise<number | null> => (await list()).find((part) => part.role === role)?.pid ?? null;
  return {
    did: `SIGKILL to the ${description} ${role}, process ${pid}`,
    deed: { kind: 'partFailed', title: 'F4', part: role },
    hasTakenHold: async () => (await currentPid()) !== pid,
    successor: {
      what: `restarted ${description}`,
      isThere: async () => ![null, pid].includes(await currentPid()),
      aftermath: () => Promise.resolve([]),
    },
  };
}

export const killBrick: Fault = {
  changesLeader: false,
  async inject(scene) {
    const bricks = await scene.world.parts.states('brick');
    // Without a quorum, killing bricks in turn could split-brain the user's own files.
    if (bricks.length < maxReplica) throw new RegentError('REGENT_CHAOS', 'the shared storage has no replica to spare');
    if (bricks.some(({ state }) => state !== 'online')) throw new RegentError('REGENT_BUSY', 'a brick is still offline');
    return killOne(scene, () => scene.world.parts.states('brick'), 'storage replica');
  },
};

export const killStorageClient: Fault = {
  changesLeader: false,
  inject: (scene) =>
    killOne(scene, () => Promise.resolve(scene.world.parts.list().filter(({ role }) => role.startsWith('share-'))), 'storage client'),
};
