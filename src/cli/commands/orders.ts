/** What an operator orders before and after work by hand: a pause, and agents without containers. */
import { UsageError } from '../../domain/errors.ts';
import { hint } from '../../domain/hint.ts';
import { isOperational, type ClusterStatus } from '../../domain/status.ts';
import { isSize, sizes, type Order } from '../../domain/orders.ts';
import { formatOf } from '../../local/description.ts';
import { noteSize, readCluster, socketPath } from '../cluster-files.ts';
import { giveOrder } from '../daemon-client.ts';
import { upgradeRequired } from '../earlier-release.ts';
import { sayWhenInterrupted } from '../interrupted.ts';
import type { Output } from '../output.ts';
import { spread } from '../spread.ts';
import { untilStatus } from '../until-status.ts';

type Options = Readonly<Record<string, unknown>>;

export async function pause(options: Options, output: Output): Promise<number> {
  const name = await give(options, { type: 'cluster.pause' });
  const status = await untilStatus(name, isPaused);
  if (output.json) output.out(`${JSON.stringify({ name, paused: true })}\n`);
  else
    output.out(
      `${name} is paused: nothing is changed or repaired until ${hint('resume', name)}. Jupyter goes on${
        status.exposure.container === null ? ', once it is exposed' : ''
      }.\n`,
    );
  return 0;
}

export async function resume(options: Options, output: Output): Promise<number> {
  const name = await give(options, { type: 'cluster.resume' });
  await untilStatus(name, (status) => !isPaused(status));
  if (output.json) output.out(`${JSON.stringify({ name, paused: false })}\n`);
  else output.out(`${name} is looked after again; ${hint('status', name)} says what is repaired.\n`);
  return 0;
}

/** Ends when no container is left there. */
export async function drain(agent: string, options: Options, output: Output): Promise<number> {
  const startedMs = performance.now();
  const name = await give(options, { type: 'agent.drain', hostname: agent });
  sayWhenInterrupted(output.err, `${agent} goes on being drained; ${hint(`undrain ${agent}`, name)} takes that back.`);
  let told: readonly string[] = [];
  await untilStatus(name, (status) => {
    const left = status.containers.filter((container) => container.agent === agent && container.state !== 'wanted');
    const says = left.map((container) => `${container.name ?? container.taskId} is still on ${agent}: ${container.state}`);
    if (!output.quiet) for (const sentence of says) if (!told.includes(sentence)) output.err(`  ${sentence}\n`);
    told = says;
    return left.length === 0 && isOperational(status);
  });
  const tookMs = Math.round(performance.now() - startedMs);
  if (output.json) output.out(`${JSON.stringify({ name, agent, tookMs })}\n`);
  else output.out(`No container runs on ${agent}, and none is launched there until ${hint(`undrain ${agent}`, name)}.\n`);
  return 0;
}

export async function undrain(agent: string, options: Options, output: Output): Promise<number> {
  const name = await give(options, { type: 'agent.undrain', hostname: agent });
  if (output.json) output.out(`${JSON.stringify({ name, agent })}\n`);
  else output.out(`Containers may be launched on ${agent} again; those that share an agent move there within a minute or two.\n`);
  return 0;
}

/** Ends when there are so many containers, and each is a member of etcd. */
export async function scale(containers: string, options: Options, output: Output): Promise<number> {
  const size = Number(containers);
  if (!isSize(size))
    throw new UsageError(`"${containers}" containers are not allowed`, {
      next: `Give a whole number from ${sizes.least} to ${sizes.most}.`,
    });
  const startedMs = performance.now();
  const name = await give(options, { type: 'cluster.scale', size });
  noteSize(name, size);
  sayWhenInterrupted(output.err, `${name} goes on until it has ${size} containers.`);
  let told = '';
  await untilStatus(name, (status) => {
    const sentence = `${status.containers.length} containers`;
    if (!output.quiet && status.whole && sentence !== told) output.err(`  ${sentence}\n`);
    if (status.whole) told = sentence;
    return status.size === size && isOperational(status);
  });
  const tookMs = Math.round(performance.now() - startedMs);
  if (output.json) output.out(`${JSON.stringify({ name, size, tookMs })}\n`);
  else output.out(`${name} has ${size} containers, ${name}-0 to ${name}-${size - 1}.\n`);
  return 0;
}

/** Ends when no agent that has room has two containers fewer than another one. */
export async function rebalance(options: Options, output: Output): Promise<number> {
  const name = String(options['name']);
  if (formatOf(readCluster(name).rig) === 1) throw upgradeRequired(name);
  let moved = 0;
  const places = await spread(name, (sentence) => {
    moved += 1;
    if (!output.quiet) output.err(`  ${sentence}\n`);
  });
  const loads = [...Map.groupBy(places.values(), (agent) => agent)].map(([agent, all]) => ({ agent, containers: all.length }));
  if (output.json) output.out(`${JSON.stringify({ name, moved, loads })}\n`);
  else {
    const isSpread = loads.every(({ containers }) => containers === 1);
    const what = moved > 0 ? `${moved} moved` : isSpread ? 'No containers share an agent' : 'No agent with fewer containers has room';
    output.out(`${what}: ${loads.map(({ agent, containers }) => `${containers} on ${agent}`).join(', ')}.\n`);
  }
  return 0;
}

/**
 * @throws {UsageError} where no agent has that name
 * @throws {RegentError} what the daemon says where it cannot take the order now
 */
async function give(options: Options, order: Order): Promise<string> {
  const name = String(options['name']);
  const { rig } = readCluster(name);
  const agents = rig.agents.map((agent) => agent.name);
  if ('hostname' in order && rig.mesos !== 'external' && !agents.includes(order.hostname))
    throw new UsageError(`no agent is called ${order.hostname}`, { next: `There are: ${agents.join(', ')}.` });
  await giveOrder(socketPath(name), order);
  return name;
}

const isPaused = ({ state }: ClusterStatus): boolean => state.startsWith('paused.holding');
