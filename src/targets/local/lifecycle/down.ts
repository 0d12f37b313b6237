/** `down` for a local cluster. */
import { existsSync } from 'node:fs';
import { hint } from '../../../domain/hint.ts';
import { exitOnInterrupt } from '../../../util/interrupted.ts';
import type { Output } from '../../../util/output.ts';
import { requireRoot } from '../../../util/require-root.ts';
import type { Stopped, StopRequest } from '../../target.ts';
import { isBootServiceInstalled } from '../boot-service.ts';
import { requireKnownState, clusterPaths } from '../description.ts';
import { stopCluster } from './stop.ts';

export async function stopOnRequest(name: string, { purge, force, confirmPurge }: StopRequest, output: Output): Promise<Stopped> {
  requireRoot();
  requireKnownState(name);
  if (purge && existsSync(clusterPaths(name).state)) await confirmPurge(name);
  exitOnInterrupt(output.err, `Run ${hint(purge ? 'down --purge' : 'down', name)} to finish.`);
  const { removed, kept, snapshot } = await stopCluster(name, { purge, force }, output);
  const notes = [
    ...(purge && removed ? ['Its files, etcd keys and settings are deleted.'] : []),
    ...(isBootServiceInstalled(name) ? [`It starts again at the next boot, unless you run ${hint('service uninstall', name)}.`] : []),
  ];
  return { name, removed, kept, snapshot, notes };
}
