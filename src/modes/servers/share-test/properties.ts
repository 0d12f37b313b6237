/**
 * What Regent needs of a share. The hosts form a ring in which each observes the previous one, so every host both writes and reads, and
 * the number of round trips does not grow with the cluster. A check throws a `Violation`.
 */
import { regentUid } from '../../../host/owned-folder.ts';
import { inParallel } from '../server.ts';
import { Violation, type Probe } from './probe.ts';

export interface Trial {
  readonly share: string;
  /** The name of the test's folder in the share. */
  readonly name: string;
  readonly probes: readonly Probe[];
}

export interface Property {
  readonly id: 'mount' | 'ownership' | 'operations' | 'locks' | 'counter' | 'new-file' | 'rename';
  /** States that the property does not hold. */
  readonly failure: string;
  /** The later checks cannot run without it. */
  readonly isEssential?: true;
  readonly check: (trial: Trial) => Promise<unknown>;
}

const counterTurns = 5;

function onEach<T>({ probes }: Trial, work: (probe: Probe, previous: Probe) => Promise<T>): Promise<readonly T[]> {
  return inParallel(probes, (probe) => work(probe, probes.at(probes.indexOf(probe) - 1) ?? probe));
}

const onFirst = ({ probes }: Trial, work: (probe: Probe) => Promise<unknown>): Promise<unknown> => inParallel(probes.slice(0, 1), work);

function checkMounts(trial: Trial): Promise<unknown> {
  return onEach(trial, async (probe) => {
    const { type, isMountPoint } = await probe.call('enter', trial.share);
    probe.type = type;
    // mount-share.sh has the same rule.
    if (!isMountPoint && !/^(nfs|ceph|fuse)/.test(type)) throw new Violation([probe], `${trial.share} is a local folder`);
  });
}

function checkIdentity(trial: Trial): Promise<unknown> {
  return onEach(trial, async (probe) => {
    if (!(await probe.call('sees', trial.name))) throw new Violation([probe], `lacks a folder that ${trial.probes[0]?.label} created`);
  });
}

async function checkLocks(trial: Trial): Promise<void> {
  for (const kind of ['fcntl', 'flock'] as const) {
    await onEach(trial, async (probe) => {
      if (!(await probe.call('lock', probe.folder, kind))) throw new Violation([probe], `was refused a free ${kind} lock`);
    });
    await onEach(trial, async (probe, holder) => {
      if (await probe.call('lock', holder.folder, kind))
        throw new Violation([probe, holder], `got an ${kind} lock that ${holder.label} held`);
    });
  }
}

/** Two hosts take turns with each counter, so that every update must see one by the other host. */
async function checkCounter(trial: Trial): Promise<void> {
  await onEach(trial, (probe) => probe.call('postdate', probe.folder));
  for (let turn = 1; turn <= counterTurns; turn += 1) {
    await onEach(trial, (probe) => probe.call('count', probe.folder));
    await onEach(trial, async (probe, other) => {
      const value = await probe.call('count', other.folder);
      if (value !== 2 * turn) throw new Violation([probe, other], `counted ${value} of ${2 * turn} updates, in turns with ${other.label}`);
    });
  }
}

/** The reader first caches the file's absence. A listing would refresh that cache, so it is checked with a file of its own. */
async function checkNewFile(trial: Trial): Promise<void> {
  const views: Readonly<Record<string, (probe: Probe, folder: string) => Promise<boolean>>> = {
    read: async (probe, folder) => (await probe.call('read', `${folder}/read`)) === 'new',
    list: async (probe, folder) => (await probe.call('names', folder)).includes('list'),
  };
  for (const [verb, sees] of Object.entries(views)) {
    await onEach(trial, (probe, writer) => sees(probe, writer.folder));
    await onEach(trial, (probe) => probe.call('add', `${probe.folder}/${verb}`, 'new'));
    await onEach(trial, async (probe, writer) => {
      if (!(await sees(probe, writer.folder))) throw new Violation([probe, writer], `cannot ${verb} a file that ${writer.label} created`);
    });
  }
}

async function checkRename(trial: Trial): Promise<void> {
  const isRenamed = async (probe: Probe, { folder }: Probe): Promise<boolean> => {
    const hasOldName = await probe.call('sees', `${folder}/staged`);
    return (await probe.call('read', `${folder}/saved`)) === 'replaced' && !hasOldName;
  };
  await onEach(trial, (probe) => probe.call('add', `${probe.folder}/staged`, 'replaced'));
  // This fills the readers' caches.
  await onEach(trial, isRenamed);
  await onEach(trial, (probe) => probe.call('replace', `${probe.folder}/staged`, `${probe.folder}/saved`));
  await onEach(trial, async (probe, writer) => {
    if (!(await isRenamed(probe, writer))) throw new Violation([probe, writer], `missed a rename by ${writer.label}`);
  });
}

async function checkRemoval(trial: Trial): Promise<void> {
  await onEach(trial, (probe) => probe.call('release'));
  await onFirst(trial, (probe) => probe.call('remove'));
}

const mount = { id: 'mount', failure: 'the hosts do not share one file system', isEssential: true } as const;
const ownership = { id: 'ownership', failure: "root cannot own etcd's snapshots, or uid 1000 the notebooks", isEssential: true } as const;
const operations = { id: 'operations', failure: 'a file operation fails' } as const;

/** In the order in which they are checked. */
export const properties: readonly Property[] = [
  { ...mount, check: checkMounts },
  { ...ownership, check: (trial) => onFirst(trial, (probe) => probe.call('create', trial.name)) },
  { ...mount, check: checkIdentity },
  { ...ownership, check: (trial) => onEach(trial, (probe) => probe.call('join', trial.name, probe.folder, regentUid)) },
  { ...operations, check: (trial) => onEach(trial, (probe) => probe.call('operate', probe.folder)) },
  { id: 'locks', failure: 'locks do not exclude each other', check: checkLocks },
  { id: 'counter', failure: 'a counter under a lock loses updates', check: checkCounter },
  { id: 'new-file', failure: 'a new file is not seen at once', check: checkNewFile },
  { id: 'rename', failure: 'a rename is not seen at once', check: checkRename },
  { ...operations, check: checkRemoval },
];
