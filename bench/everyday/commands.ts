/** The commands that a user types on a running cluster. They have no baseline. */
import { launcher, spread } from '../own-cluster.ts';
import { roundsOr, takeTurns } from '../rounds.ts';
import type { Row } from '../run.ts';
import { timeProgram } from './ssh.ts';

const commands = [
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
  'up',
  'verify',
];

export async function timeCommands(name: string): Promise<readonly Row[]> {
  const turns = commands.map((words) => () => timeProgram([launcher, ...words.split(' '), '--name', name]));
  const times = await takeTurns(roundsOr(6), turns);
  return commands.map((words, k) => {
    const [what, measured] = [`\`./regent ${words}\``, spread(times[k] ?? []).text];
    return { what, measured, cells: [what, '', measured] };
  });
}
