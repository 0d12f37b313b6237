/** The notebook folder of a cluster that `up` starts or completes. */
import { hint } from '../../../domain/hint.ts';
import { clusterPids } from '../host/cgroups.ts';
import { readDescription, readFormerDescription, type NotebookDir } from '../description.ts';
import type { MergedSettings } from '../settings/merge-settings.ts';
import { chooseNotebookDir } from './choose.ts';
import { limitationsOf } from './mount.ts';

export const checkNotebookDir = ({ settings, inherited }: MergedSettings): Promise<NotebookDir | undefined> =>
  chooseNotebookDir(settings, !('notebook-dir' in inherited));

/**
 * Returns the notebook folder for this start. A running cluster keeps the folder that it has mounted. Otherwise this throws as
 * `chooseNotebookDir` does, and reports a change.
 */
export async function notebookDirToStart(plan: MergedSettings, warn: (message: string) => void): Promise<NotebookDir | undefined> {
  const { name } = plan.settings;
  const running = clusterPids(name).length === 0 ? null : readDescription(name);
  if (running !== null) return running.notebookDir;
  const description = readFormerDescription(name);
  const chosen = await checkNotebookDir(plan);
  if (chosen !== undefined) for (const limitation of limitationsOf(chosen)) warn(limitation);
  const former = description?.notebookDir;
  if (former !== undefined && former.path !== chosen?.path)
    warn(`Jupyter now shows ${chosen === undefined ? 'the share' : `"${chosen.path}"`}. Your files in "${former.path}" stay there`);
  if (description !== null && former?.path !== chosen?.path)
    warn(`any jobs keep their paths, and now run the notebooks of Jupyter's new root. See ${hint('jobs list', name)}`);
  return chosen;
}
