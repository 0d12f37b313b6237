/** Deletes what the infra etcd keeps of containers that ended with the rig: after a power loss no Mesos agent reports their end. */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { forgetContainers } from '../adapters/store/forget-containers.ts';
import { rigPaths, type RigDescription } from './description.ts';

const noteOf = (stateDir: string): string => join(stateDir, 'all-containers-dead');
const frameworkNoteOf = (stateDir: string): string => join(stateDir, 'framework-ended');

/** Makes the next `up` register a new framework, whichever Mesos it uses. */
export function noteFrameworkEnded(name: string): void {
  const { state } = rigPaths(name);
  if (existsSync(state)) writeFileSync(frameworkNoteOf(state), '');
}

/** Notes that no process of the rig lives: in a file, because an `up` that is interrupted finds processes of its own next time. */
export function noteAllDead(name: string): void {
  const { state } = rigPaths(name);
  if (existsSync(state)) writeFileSync(noteOf(state), '');
}

/**
 * Where that was noted, forgets intents and names, and closes the address: all containers are dead, whatever a Mesos that has lost its
 * memory, too, could say of them. To be called before a daemon starts. Secrets, such as Jupyter's token, stay.
 *
 * @throws {RegentError} `REGENT_STORE_UNREACHABLE`
 */
export async function forgetTheDead({
  name,
  stateDir,
  infraEtcd,
  mesos,
}: Pick<RigDescription, 'name' | 'stateDir' | 'infraEtcd' | 'mesos'>): Promise<void> {
  if (!existsSync(noteOf(stateDir))) return;
  // In a Mesos that goes on without the rig the framework is still there, and would be for the week of its failover timeout.
  await forgetContainers(infraEtcd, name, join(stateDir, 'key'), mesos === 'external' && !existsSync(frameworkNoteOf(stateDir)));
  rmSync(frameworkNoteOf(stateDir), { force: true });
  rmSync(noteOf(stateDir));
}
