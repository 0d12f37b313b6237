/** Debian's ZooKeeper with the files and the command line of a deployment, on loopback addresses. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { ZooKeeperSession } from '../../src/adapters/clients/zookeeper.ts';
import type { Host } from '../../src/modes/servers/deployment.ts';
import type { HookContext } from '../../src/modes/servers/part.ts';
import { zookeeper } from '../../src/modes/servers/parts/zookeeper.ts';
import { hostPaths } from '../../src/modes/servers/paths.ts';
import { createRequest, errors, pathRequest } from '../../src/protocols/zookeeper/wire.ts';
import { installFile } from '../../src/util/files.ts';
import { until } from '../support/deadline.ts';
import { deploymentOf, hostOf } from '../unit/modes/servers/engine-fixtures.ts';

const root = mkdtempSync(join(tmpdir(), 'regent-ensemble-'));
const network = `127.${randomInt(100, 250)}.${randomInt(250)}`;
const [first, second, third, replacement] = [hostOf(1, 1, network), hostOf(2, 2, network), hostOf(3, 3, network), hostOf(4, 1, network)];
const running = new Map<Host, ChildProcess>();
let hosts = [first, second, third];
let log = '';

const contextOf = (host: Host, quorumSecret = 'members'): HookContext => ({
  deployment: deploymentOf({ hosts }),
  host,
  paths: hostPaths('lab', join(root, host.name)),
  secrets: { 'zookeeper/client': 'clients', 'zookeeper/quorum': quorumSecret },
  run: () => Promise.reject(new Error('unexpected command')),
  report: () => undefined,
});

function writeFiles(context: HookContext): void {
  for (const { path, content } of zookeeper.resources(context).files ?? []) installFile(path, content);
}

async function start(context: HookContext): Promise<void> {
  writeFiles(context);
  await zookeeper.prepare?.(context);
  const [program = '', ...args] = /^ExecStart=(.*)/m.exec(zookeeper.resources(context).units?.[0]?.text ?? '')?.[1]?.split(' ') ?? [];
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  child.stderr.on('data', (chunk) => (log += String(chunk)));
  running.set(context.host, child);
}

async function stop(host: Host): Promise<void> {
  const child = running.get(host);
  if (child?.kill('SIGKILL')) await once(child, 'exit');
}

const isHealthy = async (host: Host): Promise<boolean> => (await zookeeper.health?.(contextOf(host))) === null;
const joined = (host: Host): Promise<boolean> =>
  until(`${host.name} is in the quorum`, () => isHealthy(host), 60_000, 200).catch((cause: unknown) => {
    throw new Error(log.slice(-4_000), { cause });
  });

/** Resolves with ZooKeeper's error code. */
function ask(host: Host, request: (xid: number) => Buffer, credentials?: string): Promise<number> {
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  const place = { servers: [`${host.meshAddress}:2181`], path: '/', ...(credentials !== undefined && { credentials }) };
  const session: ZooKeeperSession = new ZooKeeperSession(place, 10_000, {
    open: () => session.ask(request, resolve),
    changed: () => undefined,
    lost: reject,
  });
  return promise.finally(() => session.abandon());
}

const listMasters = (xid: number): Buffer => pathRequest(xid, 'getChildren', '/mesos', false);

before(async () => {
  for (const host of [second, third]) await start(contextOf(host));
  for (const host of [second, third]) await joined(host);
  await zookeeper.configure?.(contextOf(second));
});
after(async () => {
  await Promise.all([...running.keys()].map(stop));
  rmSync(root, { recursive: true });
});

test('only a client with the password lists masters or creates nodes, also after another deploy', async () => {
  await zookeeper.configure?.(contextOf(third));
  const creations = ['/other', '/mesos/json.info_0'].map((path) => (xid: number) => createRequest(xid, path, '', 'persistent', false));
  for (const request of [listMasters, ...creations]) {
    assert.equal(await ask(third, request), errors.noAuth);
    assert.equal(await ask(third, request, 'mesos:wrong'), errors.noAuth);
    assert.equal(await ask(third, request, 'mesos:clients'), 0);
  }
});

test('a member with the wrong secret does not join', async () => {
  await start(contextOf(first, 'wrong'));
  await until('the member is rejected', () => log.includes('Failed to authenticate'), 60_000, 100);
  assert.equal(await isHealthy(first), false);
  await stop(first);
});

test('an empty member at a new address takes over a seat without a restart of the others', async () => {
  hosts = [second, third, replacement];
  for (const host of [second, third]) writeFiles(contextOf(host));
  await start(contextOf(replacement));
  await joined(replacement);
  await stop(third);
  assert.equal(await ask(replacement, listMasters, 'mesos:clients'), 0);
});
