/** The commands that messages suggest work on the cluster for which they are printed. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeProgram } from '../../../src/cli/main.ts';
import { nameHints, selectInHints } from '../../../src/domain/hint.ts';
import { servicesNamed } from '../../../src/targets/local/access/logs.ts';
import type { Secrets } from '../../../src/targets/servers/deployment.ts';
import { parts } from '../../../src/targets/servers/parts.ts';
import { hostPaths } from '../../../src/targets/servers/paths.ts';
import { installationRoot } from '../../../src/util/installation.ts';
import { deploymentOf, hostOf } from '../deploy/engine-fixtures.ts';

const { commands } = makeProgram(() => undefined);

/** The suggestions without variable parts, as words. */
function suggestionsIn(folders: string): readonly (readonly string[])[] {
  const lines = globSync(`src/{${folders}}/**/*.ts`, { cwd: installationRoot })
    .flatMap((file) => readFileSync(join(installationRoot, file), 'utf8').split('\n'))
    .filter((line) => !/^\s*(\/?\*|\/\/)/.test(line));
  const found = lines.flatMap((line) => [...line.matchAll(/`\.\/regent ([\w -]+)\\?`/g)].map(([, command = '']) => command));
  assert.ok(found.length > 10, folders);
  return [...new Set(found)].map((command) => command.split(' '));
}

/** The folders whose messages appear in every mode. */
const shared = 'actors,adapters,api,daemon,inspector,machines';
const logsIn = (folders: string): readonly string[] => suggestionsIn(folders).flatMap(([verb, part]) => (verb === 'logs' && part) || []);

test('every suggestion has the arguments and options of its command', () => {
  const wrong = suggestionsIn(`${shared},domain`).filter(([verb, ...rest]) => {
    const command = commands.find((each) => each.name() === verb);
    const { operands = [], unknown = [] } = command?.parseOptions(rest) ?? {};
    return (
      command === undefined || unknown.length > 0 || operands.length < command.registeredArguments.filter(({ required }) => required).length
    );
  });
  assert.deepEqual(wrong, []);
});

test('every suggested log exists on servers', async () => {
  const placement = { deployment: deploymentOf({ floatingAddress: '192.0.2.100' }), host: hostOf(1), paths: hostPaths('lab') };
  let secrets: Secrets = {};
  for (const part of parts) secrets = { ...(await part.createSecrets?.(placement.deployment, secrets)), ...secrets };
  const units = parts.flatMap((part) => part.resources({ ...placement, secrets }).units ?? []).map(({ name }) => name);
  const missing = logsIn(`${shared},domain,targets/servers`).filter((part) => !units.includes(`regent-lab-${part}.service`));
  assert.deepEqual(missing, []);
});

test('every suggested log exists on a local cluster, where a name selects the services of all agents', () => {
  const services = ['daemon', 'daemon-2', 'dockerd', 'gateway', 'infra-etcd', 'mesos-master', 'share-agent1', 'share-agent2'];
  for (const part of logsIn(shared)) assert.notDeepEqual(servicesNamed(part, services), [], part);
  assert.deepEqual(servicesNamed('share', services), ['share-agent1', 'share-agent2']);
  assert.deepEqual(servicesNamed('daemon', services), ['daemon']);
});

test('a suggestion repeats the file that selected the cluster, if its command can select one', () => {
  const verbs = commands.filter(({ options }) => options.some(({ long }) => long === '--endpoint')).map((command) => command.name());
  const unselected = verbs.filter(
    (verb) => !selectInHints(nameHints(`\`./regent ${verb}\``, 'lab'), '--config a').endsWith(`${verb} --config a\``),
  );
  assert.deepEqual(unselected, []);
});

test("a suggestion names the default cluster's container too", () => {
  assert.equal(nameHints('Run `./regent ssh --root NAME-0 ls`.', 'regent'), 'Run `./regent ssh --root regent-0 ls`.');
});
