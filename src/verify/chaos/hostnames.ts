/** Reads the hostname assignment from /etc/hosts in every container. */
import { parseHostsTable } from '../../domain/hosts-table.ts';
import { nameAt } from '../../domain/naming.ts';
import { waitUntil } from '../../util/wait.ts';
import { inside, look, type World } from '../cluster-view.ts';

/** Task id for each hostname NAME-k. */
export type Names = Readonly<Record<string, string>>;

/** Returns `null` if the hosts files differ, or if a hostname is missing or points to no container. */
export async function readNames(world: World): Promise<Names | null> {
  const { containers } = await look(world);
  const tables = await Promise.all(containers.map(({ id }) => inside(world, id, 'cat /etc/hosts', { timeoutMs: 4_000 })));
  const [first, ...others] = tables.map(({ stdout }) => stdout);
  if (first === undefined || others.some((other) => other !== first)) return null;
  const table = parseHostsTable(first, world.name);
  const names: Record<string, string> = {};
  for (let k = 0; k < world.size; k += 1) {
    const name = nameAt(world.name, k);
    const taskId = containers.find(({ address }) => address !== null && address === table.get(name))?.taskId;
    if (taskId == null) return null;
    names[name] = taskId;
  }
  return names;
}

/** Retries `readNames` until the deadline, because a container on a busy host may respond late. */
export async function readNamesWithin(world: World, withinMs: number): Promise<Names | null> {
  const found: { names: Names | null } = { names: null };
  await waitUntil(async () => {
    found.names = await readNames(world).catch(() => null);
    return found.names !== null;
  }, withinMs);
  return found.names;
}
