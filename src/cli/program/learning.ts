import type { Command } from 'commander';
import type { Act } from './action.ts';
import { common, withName } from './options.ts';

export function addLearningCommands(program: Command, act: Act): void {
  program.commandsGroup('Learn (no root or Docker needed):');
  common(program.command('demo'))
    .description('run a simulated cluster and inject faults from the inspector')
    .option('--speed <X>', 'simulation speed: 0 (paused), 1 (real time) or 10', '1')
    .option('--nodes <N>', 'number of containers, 3 to 9', '3')
    .option('--seed <S>', 'simulation seed (default: random)')
    .option('--port <P>', 'inspector port on 127.0.0.1; 0 picks a free port', '0')
    .addHelpText('after', '\nExample:\n  ./regent demo --speed 10')
    .action(act(async () => (await import('../commands/demo.ts')).demo));

  common(withName(program.command('lab')))
    .description('step through a consensus protocol')
    .argument('<protocol>', 'raft, paxos or exposure')
    .option('--scenario <NAME>', 'scenario to play (default: the first in --list)')
    .option('--list', 'list scenarios and mutants')
    .option('--auto', 'play all steps without prompting')
    .option('--brief', 'omit the node table after each step')
    .option('--free', 'choose each move by number; without a terminal, read one number per line from stdin')
    .option('--inspect', 'play in the browser, with statecharts, messages and a button for each move')
    .option('--port <P>', 'inspector port on 127.0.0.1; 0 picks a free port', '0')
    .option('--mutant <NAME>', 'find and play the shortest run in which this mutant violates an invariant')
    .option('--compare-etcd', "kill the running cluster's leader as the scenario does, and compare etcd's terms and timing")
    .option('--check', 'model-check all reachable states of small instances')
    .addHelpText('after', '\nExample:\n  ./regent lab raft --scenario election')
    .action(act(async () => (await import('../commands/lab.ts')).lab));
}
