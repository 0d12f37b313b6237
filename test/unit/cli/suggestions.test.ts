/** The commands that messages suggest work on the cluster for which they are printed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ApiClient } from '../../../src/api/client.ts';
import { makeProgram } from '../../../src/cli/command-line.ts';
import { nameHints, selectInHints } from '../../../src/domain/hint.ts';
import { printDaemonLog } from '../../../src/modes/external/logs.ts';
import { servicesNamed } from '../../../src/modes/local/access/logs.ts';
import type { Secrets } from '../../../src/modes/servers/deployment.ts';
import { parts } from '../../../src/modes/servers/parts.ts';
import { hostPaths } from '../../../src/modes/servers/paths.ts';
import { createOutput } from '../../../src/util/output.ts';
import { sharedFolders, suggestionsIn } from '../../support/suggestions.ts';
import { deploymentOf, hostOf } from '../modes/servers/engine-fixtures.ts';

const { commands } = makeProgram(() => undefined);

/** The suggestions without variable parts, as words. */
const wordsIn = (folders: string): readonly (readonly string[])[] =>
  suggestionsIn(folders).flatMap((command) => (command.includes('$') ? [] : [command.split(' ')]));

const logsIn = (folders: string): readonly string[] => wordsIn(folders).flatMap(([verb, part]) => (verb === 'logs' && part) || []);

test('every suggestion has the arguments and options of its command', () => {
  const wrong = wordsIn(`${sharedFolders},domain`).filter(([verb, ...rest]) => {
    const command = commands.find((each) => each.name() === verb);
    const { operands = [], unknown = [] } = command?.parseOptions(rest) ?? {};
    return (
      command === undefined || unknown.length > 0 || operands.length < command.registeredArguments.filter(({ required }) => required).length
    );
  });
  assert.deepEqual(wrong, []);
});

test('every suggested log exists on servers', async () => {
  const ceph = { folder: '/opt/regent-lab/engines/ceph-1', storeMib: 4_096 };
  const placement = { deployment: deploymentOf({ floatingAddress: '192.0.2.100', ceph }), host: hostOf(1), paths: hostPaths('lab') };
  let secrets: Secrets = {};
  for (const part of parts) secrets = { ...(await part.createSecrets?.(placement.deployment, secrets)), ...secrets };
  const units = parts.flatMap((part) => part.resources({ ...placement, secrets }).units ?? []).map(({ name }) => name);
  const missing = logsIn(`${sharedFolders},domain,modes/servers`).filter((part) => !units.includes(`regent-lab-${part}.service`));
  assert.deepEqual(missing, []);
});

test('every suggested log exists on a local cluster, where a name selects the services of all agents', () => {
  const withFolder = ['daemon', 'daemon-2', 'dockerd', 'gateway', 'infra-etcd', 'mesos-master'];
  for (const part of logsIn(sharedFolders)) assert.notDeepEqual(servicesNamed(part, withFolder), [], part);
  const services = [...withFolder, 'share-agent1', 'share-agent2'];
  assert.deepEqual(servicesNamed('share', services), ['share-agent1', 'share-agent2']);
  assert.deepEqual(servicesNamed('daemon', services), ['daemon', 'daemon-2'], 'either may be the active one');
  assert.deepEqual(servicesNamed('daemon-2', [...services, 'daemon-20']), ['daemon-2']);
  assert.deepEqual(servicesNamed('share-agent1', [...services, 'share-agent10']), ['share-agent1']);
});

test('a message that appears in every mode suggests no command that only a local cluster has', () => {
  assert.deepEqual(
    suggestionsIn(sharedFolders).filter((command) => /^(up|rig|service|docker)\b/.test(command)),
    [],
  );
});

test("with `run`, every suggested log shows the daemon's events about that service, and where its own log is", async () => {
  const records = ['mesos.disconnected', 'storage.unavailable'].map((code) => ({ line: JSON.stringify({ code }) }));
  const api = { stream: async (_route: unknown, _input: unknown, onLine: () => void) => records.forEach(onLine) } as unknown as ApiClient;
  const logs = async (part: string): Promise<string> => {
    let text = '';
    const stream = { write: (more: string) => (text += more) };
    await printDaemonLog(api, { part, follow: false, lines: 9 }, createOutput({ json: false, quiet: true, redraw: false }, stream, stream));
    return text;
  };
  for (const part of logsIn(sharedFolders)) assert.match(await logs(part), part === 'daemon' ? /mesos.*\n.*storage/ : /its own log is/);
  assert.match(await logs('mesos-master'), /on the Mesos masters\n{"code":"mesos.disconnected"}\n$/);
  await assert.rejects(logs('gatway'), { code: 'REGENT_USAGE', next: /gateway/ });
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
