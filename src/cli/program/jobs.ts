import { Option, type Command } from 'commander';
import { jobDefaults, overlapPolicies } from '../../domain/jobs/job.ts';
import type * as commands from '../commands/jobs.ts';
import type { Act } from './action.ts';
import { common, withCluster } from './options.ts';

const argumentHelp = {
  '<notebook>': 'a path in /shared/notebooks or in the notebook folder',
  '<job>': "the job's name",
  '[run]': "the run's number",
};

export function addJobCommands(program: Command, act: Act): void {
  program.commandsGroup('Run notebooks on a schedule:');
  const jobs = program.command('jobs').description('add, edit, run and inspect scheduled notebooks');
  const define = (usage: `${keyof typeof commands}${string}`, description: string, example: string): Command => {
    const [action, ...names] = usage.split(' ') as [keyof typeof commands, ...(keyof typeof argumentHelp)[]];
    const command = jobs.command(action);
    for (const name of names) command.argument(name, argumentHelp[name]);
    return common(withCluster(command))
      .description(description)
      .addHelpText('after', `\nExample:\n  ./regent jobs ${action} ${example}`)
      .action(act(async () => (await import('../commands/jobs.ts'))[action]));
  };
  const collect = (value: string, before?: readonly string[] | false): readonly string[] => [...(before || []), value];

  define('add <notebook>', 'schedule a notebook', 'report.ipynb --schedule "0 6 * * 1-5" --param region=north')
    .option('--schedule <CRON>', 'five fields, or @daily and the like (default: on request only)')
    .option('--timezone <ZONE>', "of the schedule (default: the cluster's)")
    .option('--param <NAME=VALUE>', 'a parameter; repeatable', collect)
    .option('--as <JOB>', "the job's name (default: the notebook's)")
    .option('--timeout <DURATION>', 'stop a run after this long (default: 12h)')
    .option('--deadline <DURATION>', 'start a run at most this late (default: 1h)')
    .option('--retries <N>', 'further attempts after a lost run (default: 0)')
    .option('--failure-retries <N>', 'further attempts after a failed run (default: 0)')
    .option('--retry-delay <DURATION>', 'wait this long after a failed attempt (default: 5m)')
    .option('--mail-to <ADDRESS>', 'mail the report after each success; repeatable', collect)
    .addOption(new Option('--overlap <POLICY>', 'if the last run has not ended').choices(overlapPolicies).default(jobDefaults.overlap))
    .option('--keep <N>', `results to keep (default: ${jobDefaults.keep})`);
  define('edit <job>', 'change the given settings; its runs stay', 'report --schedule "30 7 * * 1-5" --param days=30')
    .option('--schedule <CRON>', 'five fields, or @daily and the like')
    .option('--no-schedule', 'run it on request only')
    .option('--timezone <ZONE>', 'of the schedule')
    .option('--param <NAME=VALUE>', 'set a parameter; repeatable', collect)
    .option('--unset-param <NAME>', "use the notebook's default again; repeatable", collect)
    .option('--notebook <PATH>', 'run another notebook')
    .option('--as <JOB>', "rename the job, which changes its report's link")
    .option('--timeout <DURATION>', 'stop a run after this long')
    .option('--deadline <DURATION>', 'start a run at most this late')
    .option('--retries <N>', 'further attempts after a lost run')
    .option('--failure-retries <N>', 'further attempts after a failed run')
    .option('--retry-delay <DURATION>', 'wait this long after a failed attempt')
    .option('--mail-to <ADDRESS>', "replace the report's recipients; repeatable", collect)
    .option('--no-mail-to', 'stop mailing the report')
    .addOption(new Option('--overlap <POLICY>', 'if the last run has not ended').choices(overlapPolicies))
    .option('--keep <N>', 'results to keep; older ones are deleted at once');
  define('list', 'list the jobs', '--json');
  define('show <job>', "list a job's settings and runs", 'report');
  define('run <job>', 'run a job now', 'report --wait')
    .option('--wait', 'print its output, and exit with 1 unless it succeeds')
    .option('--param <NAME=VALUE>', 'set a parameter for this run only; repeatable', collect)
    .option('--unset-param <NAME>', "use the notebook's default in this run; repeatable", collect)
    .option('--due <DATE>', "run it for a past date or time, in the job's zone");
  define('logs <job> [run]', "print a run's output (default: the latest)", 'report 12');
  define('cancel <job> [run]', 'stop a run (default: all)', 'report');
  define('pause <job>', 'skip its due times', 'report');
  define('resume <job>', 'follow its schedule again', 'report');
  define('remove <job>', 'remove a job; its results stay', 'report');
}
