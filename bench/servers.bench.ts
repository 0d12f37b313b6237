/** The targets of a deployment on three servers. REGENT_BENCH_PARTS selects among them, and REGENT_BENCH_ROUNDS sets the repetitions. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { User } from '../test/servers/hosts/site/user.ts';
import { withDeployment, type Deployed } from './deployed.ts';
import type { LimitName } from './goals.ts';
import { spread } from './own-cluster.ts';
import { selectParts } from './parts.ts';
import { roundsOr } from './rounds.ts';
import type { Row } from './run.ts';
import { cutWorstHost, killLeader, settleMs } from './server-faults.ts';

const rounds = roundsOr(5);
const outageMinutes = 5;

export const parts = new Map([
  ['deploy', repeatDeploy],
  ['power-cut', cutPower],
  ['kill-leader', killLeaders],
  ['etcd-outage', stopInfraEtcd],
]);

export default function measure(): Promise<readonly Row[]> {
  const selected = selectParts(parts);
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
    inSeconds('A power cut, until a save succeeds and a cell runs', usableMs, 'servers.usable'),
    inSeconds('A power cut, until three voters', votersMs, 'servers.voters'),
  ];
}

async function killLeaders({ cluster, client }: Deployed): Promise<readonly Row[]> {
  const samples: number[] = [];
  for (let round = 0; round < rounds; round += 1) samples.push(await killLeader(client, () => cluster.healthy()));
  return [{ what: 'A killed leader, until a save succeeds and a cell runs', measured: spread(samples).text }];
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
