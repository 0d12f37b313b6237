/** Carries the accounts of a notebook folder's files to another host by name, because the same number may be another person there. */
import { dirname, join } from 'node:path';
import { containerGroups, containerId, idInContainer, idOnHost, type AccountKind, type FolderIds } from '../../domain/containers/id-map.ts';
import { MachineError, errorMessageOf } from '../../domain/errors.ts';
import { notebookDirName } from '../../domain/mesos/task-info.ts';
import { tryJson } from '../../util/json.ts';
import { tryCommand } from '../../util/process.ts';
import { fileAccess, type IdTranslation } from './file-access.ts';
import { readIfPresent } from './host-files.ts';
import type { ClusterState, FolderAccounts } from './manifest.ts';

interface Description {
  readonly notebookDir?: FolderIds;
  readonly agents: readonly { readonly storageDir: string }[];
}

const noAccounts = { users: {}, groups: {} };
const keyMissing = 2;

/** Returns those of the accounts that the host knows. It asks for each, because a directory service may not list them. */
async function lookUp(kind: AccountKind, keys: readonly (string | number)[]): Promise<readonly { name: string; id: number }[]> {
  if (keys.length === 0) return [];
  const { exitCode, stdout, stderr } = await tryCommand('getent', ['--', kind === 'users' ? 'passwd' : 'group', ...keys.map(String)]);
  if (exitCode !== 0 && exitCode !== keyMissing) throw new MachineError(`cannot look up the host's ${kind}: ${stderr.trim()}`);
  return [...stdout.matchAll(/^([^:\n]+):[^:\n]*:(\d+):/gm)].map(([, name = '', id]) => ({ name, id: Number(id) }));
}

/** Names the accounts in the notebook folder of the local cluster with this key file, if it has one. A failure is only a warning. */
export async function readFolderAccounts(
  keyFile: string,
  warn: (message: string) => void,
  signal?: AbortSignal,
): Promise<Pick<ClusterState, 'folderAccounts'>> {
  const description = await readIfPresent(join(dirname(keyFile), 'rig.json'));
  const { notebookDir: folder, agents: [agent] = [] } = (tryJson(String(description)) ?? {}) as Partial<Description>;
  if (folder === undefined || agent === undefined) return {};
  const namesOf = async (kind: AccountKind, ids: readonly number[]): Promise<FolderAccounts[AccountKind]> => {
    const onHost = ids.flatMap((id) => (id === containerId ? [] : idOnHost(folder, kind, id)));
    return Object.fromEntries((await lookUp(kind, onHost)).map(({ name, id }) => [idInContainer(folder, kind, id), name]));
  };
  try {
    const used = JSON.parse(await fileAccess(['list', join(agent.storageDir, notebookDirName)], undefined, signal)) as Record<
      AccountKind,
      number[]
    >;
    // The history may have the last file of one of the owner's groups.
    const groups = [...used.groups, ...containerGroups(folder).map(({ gid }) => gid)];
    return { folderAccounts: { users: await namesOf('users', used.users), groups: await namesOf('groups', groups) } };
  } catch (error) {
    signal?.throwIfAborted();
    warn(`notebook-dir: a restore will give other accounts no access, because their names are unknown: ${errorMessageOf(error)}`);
    return { folderAccounts: noAccounts };
  }
}

/** Finds a backup's accounts on this host. */
export async function translateAccounts(
  { settings, folderAccounts }: Pick<ClusterState, 'settings' | 'folderAccounts'>,
  folder: FolderIds,
): Promise<IdTranslation> {
  // The accounts of a share are not the host's, and a backup of a notebook folder may lack the names.
  if (folderAccounts === undefined)
    return { ...noAccounts, missing: [], inheritsAcl: true, ...('notebook-dir' in settings && { ignoresOwners: true }) };
  const ids: Record<AccountKind, Record<string, number>> = { users: {}, groups: {} };
  const missing: string[] = [];
  for (const kind of ['users', 'groups'] as const) {
    const known = await lookUp(kind, Object.values(folderAccounts[kind]));
    for (const [id, name] of Object.entries(folderAccounts[kind])) {
      const account = known.find((each) => each.name === name);
      if (account === undefined) missing.push(`the ${kind === 'users' ? 'user' : 'group'} ${JSON.stringify(name)}`);
      else ids[kind][id] = idInContainer(folder, kind, account.id);
    }
  }
  return { ...ids, missing };
}
