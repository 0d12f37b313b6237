import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import type { Deployment } from '../../../../src/modes/servers/deployment.ts';
import type { PartContext } from '../../../../src/modes/servers/part.ts';
import { calico } from '../../../../src/modes/servers/parts/calico.ts';
import { docker } from '../../../../src/modes/servers/parts/docker.ts';
import { engineCheck } from '../../../../src/modes/servers/parts/engine-check.ts';
import { engineSettings } from '../../../../src/modes/servers/parts/engines/daemon-settings.ts';
import { checkEnginePackage, findProgram } from '../../../../src/modes/servers/parts/engines/programs.ts';
import { mesosAgent } from '../../../../src/modes/servers/parts/mesos-agent.ts';
import { mesosMaster } from '../../../../src/modes/servers/parts/mesos-master.ts';
import { zookeeper } from '../../../../src/modes/servers/parts/zookeeper.ts';
import { hostPaths } from '../../../../src/modes/servers/paths.ts';
import { divideSecrets } from '../../../../src/modes/servers/plan/secrets.ts';
import { installFile } from '../../../../src/util/files.ts';
import { TaskStore } from '../../../../src/stand-ins/mesos/agent/task-store.ts';
import { deploymentOf, hostOf } from './engine-fixtures.ts';

const root = mkdtempSync(join(tmpdir(), 'regent-engines-'));
after(() => rmSync(root, { recursive: true }));

const parts = [docker, calico, zookeeper, mesosMaster, mesosAgent];
const external = { kind: 'external', folder: null } as const;
const installed = (folder: string | null) => ({ kind: 'installed', folder }) as const;
const secrets = Object.fromEntries(['mesos/agent', 'mesos/regent', 'zookeeper/client', 'zookeeper/quorum'].map((name) => [name, 'SECRET']));
const contextOf = (changes: Partial<Deployment>): PartContext => ({
  deployment: deploymentOf(changes),
  host: hostOf(1),
  paths: hostPaths('lab', root),
  secrets,
});
const partsOn = (context: PartContext): string[] => parts.filter((part) => part.runsOn(context)).map(({ name }) => name);

function folderWith(files: readonly string[], content = '#!/bin/sh\n'): string {
  const folder = mkdtempSync(join(root, 'package-'));
  for (const file of files) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), content, { mode: 0o755 });
  }
  return folder;
}

const apacheLayout = ['sbin/mesos-master', 'sbin/mesos-agent', 'libexec/mesos/mesos-containerizer'];
const clusterdLayout = ['usr/bin/mesos-master', 'usr/bin/mesos-agent', 'usr/libexec/mesos/mesos-containerizer'];

test('the programs are found in the layouts of Apache Mesos and clusterd', () => {
  for (const layout of [apacheLayout, clusterdLayout]) {
    const folder = folderWith(layout);
    checkEnginePackage('mesos', folder);
    assert.equal(findProgram(deploymentOf({ mesos: installed(folder) }), 'mesos', 'mesos-agent'), `${folder}/${layout[1]}`);
  }
});

test('the error for a missing program says where it is published', () => {
  assert.throws(() => checkEnginePackage('calico', folderWith(['calico'])), { message: /calico-felix$/, next: /projectcalico/ });
  assert.throws(() => checkEnginePackage('mesos', join(folderWith(['mesos.rpm']), 'mesos.rpm')), { code: 'REGENT_USAGE' });
  assert.match(mesosAgent.needs?.(contextOf({ mesos: installed(null) })).prerequisites?.[0]?.fix ?? '', /rpm\.aventer\.biz/);
});

test('a Mesos build that cannot start is reported with its own error', () => {
  const mesos = installed(folderWith(apacheLayout, '#!/bin/sh\necho libsvn is missing >&2; exit 127'));
  assert.throws(() => mesosAgent.resources(contextOf({ mesos })), /does not run: libsvn is missing/);
});

test('a build that rejects hybrid cgroups is refused with the boot setting that fixes it', async () => {
  const rejection =
    "Failed to check if cgroup2 filesystem is mounted: Found cgroups2 mount at an unexpected location '/sys/fs/cgroup/unified'";
  const folder = folderWith(clusterdLayout);
  const context = { ...contextOf({ mesos: installed(folder) }), run: () => assert.fail('no Calico is tried'), report: assert.fail };
  const check = async (): Promise<void> => await engineCheck.prepare?.(context);
  await check();
  writeFileSync(join(folder, 'usr/bin/mesos-agent'), `#!/bin/sh\necho "${rejection}" >&2; exit 1`);
  await assert.rejects(check, { message: /hybrid cgroups/, next: /unified_cgroup_hierarchy/ });
});

test('a build that can drop capabilities is told to', () => {
  const { units } = mesosAgent.resources(contextOf({ mesos: installed(folderWith(clusterdLayout)) }));
  assert.match(JSON.stringify(units), /--isolation=\S*linux\/capabilities/);
});

test("an agent starts its executors through the wrapper, and enables the containers' controllers at every start", async () => {
  const folder = folderWith([...clusterdLayout, 'usr/libexec/mesos/mesos-executor', 'usr/libexec/mesos/mesos-fetcher']);
  const context = { ...contextOf({ mesos: installed(folder) }), run: () => assert.fail('nothing is run'), report: assert.fail };
  const { files = [], units = [] } = mesosAgent.resources(context);
  const launchers = /--launcher_dir=(\S+)/.exec(units.at(-1)?.text ?? '')?.[1];
  assert.match(String(files.find(({ path }) => path === `${launchers}/mesos-executor`)?.content), /^exec \S+\/mesos\/mesos-executor /m);
  assert.match(units.at(-1)?.text ?? '', /^ExecStartPre=.*containers-cgroup\.sh create /m);
  for (let run = 0; run < 2; run += 1) await mesosAgent.prepare?.(context);
  assert.equal(readlinkSync(`${launchers}/mesos-fetcher`), `${folder}/usr/libexec/mesos/mesos-fetcher`);
  assert.ok(!readdirSync(launchers ?? '').includes('mesos-executor'), 'a link would replace the wrapper');
});

test('secrets appear only in files that are private to root', () => {
  for (const context of [contextOf({}), contextOf({ mesos: installed(folderWith(clusterdLayout)) })]) {
    for (const { files = [], units } of parts.map((part) => part.resources(context)))
      assert.doesNotMatch(JSON.stringify([units, files.filter(({ mode }) => mode !== undefined)]), /SECRET/);
  }
});

/** The fourth host of a deployment on a real Mesos, with what a deploy sends it. */
async function workerContext(meshAddress = '10.230.0.4'): Promise<PartContext> {
  const host = { ...hostOf(4, null), meshAddress };
  const context = contextOf({ mesos: installed(folderWith(clusterdLayout)), hosts: [1, 2, 3].map((k) => hostOf(k)).concat(host) });
  const all = { ...(await mesosAgent.createSecrets?.(context.deployment, {})), ...secrets, 'mesos/regent': 'FRAMEWORK' };
  return { ...context, host, secrets: divideSecrets(all, parts)(host) };
}

/** Earlier releases stored the framework's secret here on every host. */
const agentCredentials = join(hostPaths('lab', root).config, 'mesos-agent/credentials.json');

test("a host that only runs containers overwrites the framework's secret, and restarts its agent", async () => {
  const { files = [], units = [] } = mesosAgent.resources(await workerContext());
  assert.doesNotMatch(JSON.stringify(files), /FRAMEWORK/);
  assert.match(String(files.find(({ path }) => path === agentCredentials)?.content), /"secret":"[0-9a-f]{64}"/);
  assert.ok(units.at(-1)?.restartOn?.includes(agentCredentials));
});

test('an agent that still has the credentials of an earlier release is healthy, so that it does not block an upgrade', async (t) => {
  installFile(agentCredentials, JSON.stringify({ credentials: [{ principal: 'regent', secret: 'FRAMEWORK' }] }));
  const agent = createServer(({ headers }, response) =>
    response.writeHead(headers.authorization === `Basic ${btoa('regent:FRAMEWORK')}` ? 200 : 401).end('{"slave/registered":1}'),
  );
  // The port is fixed, so each process takes a loopback address of its own. Only Linux has more than one.
  const address = process.platform === 'linux' ? `127.${process.pid % 250}.${(process.pid >> 8) % 250}.4` : '127.0.0.1';
  await once(agent.listen(5051, address), 'listening');
  t.after(() => agent.close());
  assert.equal(await mesosAgent.health?.({ ...(await workerContext(address)), run: () => assert.fail(), report: assert.fail }), null);
});

test("the masters do not let the agents' principal act as a framework", () => {
  const command = (mesos: Deployment['mesos']): string => mesosMaster.resources(contextOf({ mesos })).units?.[0]?.text ?? '';
  assert.match(command(deploymentOf().mesos), /--agent-principal agent /);
  const flag = JSON.parse(/"--acls=\S+"/.exec(command(installed(folderWith(clusterdLayout))))?.[0] ?? '') as string;
  assert.partialDeepStrictEqual(JSON.parse(flag.replace('--acls=', '')), {
    register_frameworks: [{ principals: { values: ['agent'] }, roles: { type: 'NONE' } }],
    teardown_frameworks: [{ principals: { values: ['agent'] }, framework_principals: { type: 'NONE' } }],
  });
});

test("the containers' MTU fits the smallest link, less WireGuard and VXLAN", () => {
  const hosts = [hostOf(1), { ...hostOf(2), mtu: 1400 }, hostOf(3)];
  const config = (values: Deployment['values']): string => String(calico.resources(contextOf({ hosts, values })).files?.[0]?.content);
  assert.match(config({}), /"mtu": 1340/);
  assert.match(config({ 'calico-encapsulation': 'vxlan' }), /"mtu": 1290/);
});

test("the site's own Mesos, ZooKeeper or Calico replaces that part", () => {
  assert.deepEqual(partsOn(contextOf({ mesos: external })), ['calico']);
  assert.equal(engineSettings(contextOf({ mesos: external }))['mesos'], undefined);
  const context = contextOf({ calico: external, values: { zookeeper: 'zk://a:2181,b:2181/site', network: 'site' } });
  assert.deepEqual(partsOn(context), ['docker', 'mesos-master', 'mesos-agent']);
  assert.partialDeepStrictEqual(engineSettings(context), { mesos: 'zk://a:2181,b:2181/site', network: 'site' });
  assert.match(JSON.stringify(mesosAgent.resources(context).units), /--cni-config-dir \/etc\/cni\/net\.d/);
});

test('the embedded agent discards a checkpoint that a power cut truncated', () => {
  const folder = folderWith(['torn.json'], '{"info":{}');
  writeFileSync(join(folder, 'intact.json'), '{"taskId":"one"}');
  assert.deepEqual(new TaskStore(folder).load(), [{ taskId: 'one' }]);
  assert.deepEqual(readdirSync(folder), ['intact.json']);
});
