/** The targets of a deployment on three servers. REGENT_BENCH_PARTS selects among them, and REGENT_BENCH_ROUNDS sets the repetitions. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { User } from '../test/servers/hosts/site/user.ts';
import { withDeployment, type Deployed } from './deployed.ts';
import type { LimitName } from './goals.ts';
import { spread } from './own-cluster.ts';
import { selectParts } from './parts.ts';
import { withReferenceCluster } from './reference-cluster.ts';
import type { Row } from './run.ts';
import { cutWorstHost, killLeader, settleMs } from './server-faults.ts';

const rounds = Number(process.env['REGENT_BENCH_ROUNDS'] ?? 5);
const outageMinutes = 5;
const killedLeaderLimits: LimitName =
  process.env['REGENT_TEST_MESOS'] === undefined ? 'servers.killedLeaderOnStandIn' : 'servers.killedLeader';

export const parts = new Map([
  ['deploy', repeatDeploy],
  ['power-cut', cutPower],
  ['kill-leader', killLeaders],
  ['etcd-outage', stopInfraEtcd],
]);

export default function measure(): Promise<readonly Row[]> {
  const selected = selectParts(parts);
  assert.ok(Number.isInteger(rounds) && rounds > 0, 'REGENT_BENCH_ROUNDS takes a positive number');
  return withDeployment(async (deployed) => {
    const rows: Row[] = [];
    for (const part of selected) rows.push(...(await part(deployed)));
    return rows;
  });
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
const allOf = (what: string, count: number, total: number): Row => ({
  what,
  measured: `${count} of ${total}`,
  ratio: count / total,
  atLeast: 1,
});

function inSeconds(what: string, samplesMs: readonly number[], limits: LimitName): Row {
  const { text, medianMs } = spread(samplesMs);
  return { what, measured: text, figure: [limits, medianMs / 1000] };
}

async function repeatDeploy({ cluster, deployMs }: Deployed): Promise<readonly Row[]> {
  const before = await cluster.instances();
  const startMs = performance.now();
  await cluster.deploy();
  const repeatMs = performance.now() - startMs;
  const kept = (await cluster.instances()).filter((instance) => before.includes(instance));
  return [
    { what: 'First `deploy`', measured: seconds(deployMs) },
    { what: '`deploy` with nothing to change', measured: seconds(repeatMs) },
    allOf('Services and containers that it leaves running', kept.length, before.length),
  ];
}

async function cutPower({ cluster, client }: Deployed): Promise<readonly Row[]> {
  const usableMs: number[] = [];
  const votersMs: number[] = [];
  for (let round = 1; round <= rounds; round += 1) {
    const { usable, voters } = await cutWorstHost(cluster, client);
    usableMs.push(usable);
    votersMs.push(voters);
  }
  await cluster.redundant();
  await cluster.verify();
  return [
    inSeconds(`${rounds} power cuts, until a save succeeds and a cell runs`, usableMs, 'servers.usable'),
    inSeconds('The same, until three voters', votersMs, 'servers.voters'),
  ];
}

function killLeaders({ cluster, client }: Deployed): Promise<readonly Row[]> {
  return withReferenceCluster(async (reference) => {
    const localMs: number[] = [];
    const deployedMs: number[] = [];
    for (let round = 0; round < rounds; round += 1) {
      localMs.push(await killLeader(reference.client, reference.healthy));
      deployedMs.push(await killLeader(client, () => cluster.healthy()));
    }
    const [local, deployed] = [spread(localMs), spread(deployedMs)];
    return [
      { what: `${rounds} killed leaders of a local cluster, until a save succeeds and a cell runs`, measured: local.text },
      { what: 'The same on three servers', measured: deployed.text, figure: [killedLeaderLimits, deployed.medianMs / local.medianMs] },
    ];
  });
}

async function stopInfraEtcd({ cluster, client }: Deployed): Promise<readonly Row[]> {
  const { site } = cluster;
  const { requests, failures } = await new User(site, client).worksDuring(async () => {
    await Promise.all(site.servers.map((server) => cluster.systemctl(server, 'stop', 'infra-etcd')));
    await delay(outageMinutes * 60_000);
    for (const server of site.servers) await assert.rejects(cluster.systemctl(server, 'is-active', 'infra-etcd'));
    assert.equal(await client.runCell('print(6 * 7)'), '42\n');
    await Promise.all(site.servers.map((server) => cluster.systemctl(server, 'start', 'infra-etcd')));
    await cluster.healthy();
    await delay(settleMs);
  });
  for (const failure of failures.slice(0, 10)) process.stderr.write(`  ${failure}\n`);
  return [
    allOf(`Successful requests while the infra etcd stops for ${outageMinutes} minutes and returns`, requests - failures.length, requests),
  ];
}
