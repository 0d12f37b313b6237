/** Finds the commands that messages suggest, and runs them against a cluster. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { selectedOutput } from '../../src/cli/named-output.ts';
import { installationRoot } from '../../src/util/installation.ts';
import { createOutput } from '../../src/util/output.ts';
import type { CommandResult } from '../../src/util/process.ts';

/** The folders whose messages appear in every mode. */
export const sharedFolders = 'actors,adapters,api,daemon,inspector,machines';

/** The text after `./regent`, with `${…}` for its variable parts. */
export function suggestionsIn(folders: string, exclude: readonly string[] = []): readonly string[] {
  const lines = globSync(`src/{${folders}}{.ts,/**/*.ts}`, { cwd: installationRoot, exclude })
    .flatMap((file) => readFileSync(join(installationRoot, file), 'utf8').split('\n'))
    .filter((line) => !/^\s*(\/?\*|\/\/)/.test(line));
  const found = lines.flatMap((line) => [...line.matchAll(/`\.\/regent ([^`\\']+)\\?`|\bhint\('([^']+)'/g)]);
  assert.ok(found.length > 10, folders);
  return [...new Set(found.map(([, inText, inCall]) => inText ?? inCall ?? ''))];
}

const everyMode = `${sharedFolders},domain/{events,changes/change-plan},cli/status-text,operations`;
const foldersOf = {
  up: `${everyMode},modes/local`,
  deploy: `${everyMode},domain/monitoring/host-health,modes/servers`,
  run: `${everyMode},modes/external`,
};

/** These choose their suggestions by the mode. */
const dependsOnMode = ['src/operations/{api-cluster.ts,backup,ssh,status,verify}'];

/** These create, damage, remove or re-key a cluster, move its containers, or run for long. Each has its own cluster tests. */
const notRun = /^(up|down|rig|run|gateway|service|image|(un)?deploy|restore|rotate|drain|chaos|verify|inspect|apply --image)\b/;

/** Only a cluster with logins, data folders, CephFS or scheduled backups suggests these. The tests of those features run them. */
const needsFeature = /^(users forget-gateway|logs (data|ceph)|backup list)\b/;

/** What these commands answer if nothing is wrong. To know that, they must have reached the daemon. */
const nothingToDo = /nothing to recover|no rollout|cannot do that while its state is managing/;

interface Subject {
  readonly mode: keyof typeof foldersOf;
  /** The options with which the operator selected the cluster. */
  readonly selection: Readonly<Record<string, string>>;
  readonly agent: string;
  readonly run: (args: readonly string[]) => Promise<CommandResult>;
}

/** Runs each suggestion as it would be printed. On a healthy cluster of three spread containers, none changes anything. */
export async function runSuggestions({ mode, selection, agent, run }: Subject): Promise<void> {
  let printed = '';
  const stream = { write: (text: string) => (printed = text) };
  const output = await selectedOutput(createOutput({ json: false, quiet: true, redraw: false }, stream, stream), selection, {});
  const commands = suggestionsIn(foldersOf[mode], dependsOnMode)
    .filter((suggestion) => !notRun.test(suggestion) && !needsFeature.test(suggestion))
    // Only a cluster that has a Docker engine suggests its log.
    .filter((suggestion) => suggestion !== 'logs docker' || process.env['REGENT_TEST_MESOS'] === undefined)
    .map((suggestion) =>
      suggestion
        .replace(/^scale .*/, 'scale 3')
        .replace(/\$\{(name|hostname|agent)\}/, agent)
        .replace(/\$\{(service|dead\[0\])\}/, 'gateway')
        .replace(/\$\{option\}/, '--allow-control --dry-run')
        .replace(' --watch', '')
        .replace(/^upgrade.*/, '$& --dry-run'),
    );
  const failures: string[] = [];
  for (const command of new Set(commands)) {
    output.out(`\`./regent ${command}\``);
    const { exitCode, stderr } = await run(printed.slice(1, -1).split(' ').slice(1));
    if (exitCode !== 0 && !nothingToDo.test(stderr)) failures.push(`${printed}: ${stderr}`);
  }
  assert.deepEqual(failures, []);
}
