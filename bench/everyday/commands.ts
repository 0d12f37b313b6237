/** The commands that a user types. They have no baseline. */
import { launcher, spread } from '../own-cluster.ts';
import { roundsOr } from '../rounds.ts';
import type { Row } from '../run.ts';
import { timeProgram } from './ssh.ts';

/** These leave the containers as they are. */
export const queries: readonly string[] = [
  '--help',
  'status',
  'token',
  'config',
  'logs daemon',
  'history',
  'jobs list',
  'secrets list',
  'versions',
  'apply --dry-run',
  'snapshot',
  'verify',
];

/** In this order, they return the cluster to its first state. */
export const changes: readonly string[] = ['switchover', 'scale 4', 'scale 3', 'down', 'up'];

export async function timeCommands(name: string, commands: readonly string[]): Promise<readonly Row[]> {
  const times = new Map(commands.map((words) => [words, [] as number[]]));
  for (let round = 0; round < roundsOr(3); round += 1)
    for (const [words, samples] of times) samples.push(await timeProgram([launcher, ...words.split(' '), '--name', name]));
  return [...times].map(([words, samples]) => {
    const [what, measured] = [`\`./regent ${words}\``, spread(samples).text];
    return { what, measured, cells: [what, '', measured] };
  });
}
