/** Faults that overlap on a real cluster of seven. The live page, the stored incident and `history` must tell the same story. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Browser, Locator } from 'playwright-core';
import { getHistory } from '../../src/api/routes/failovers.ts';
import { eventsSince } from '../../src/domain/events/event-log.ts';
import type { ContainerStatus } from '../../src/domain/monitoring/status.ts';
import { localApi } from '../../src/modes/local/access/api.ts';
import { docker, eventually, idOf, members, succeeds } from '../cluster/rig/lifecycle/etcd-client.ts';
import { healthy, name, regent, removeCluster, startCluster } from '../cluster/rig/test-cluster.ts';
import { laptop, readIncident, type Reading } from './read-incident.ts';
import { openBrowser, Visitor } from './visitor.ts';

const kill = (...victims: readonly ContainerStatus[]): Promise<string> => succeeds(docker('kill', ...victims.map(idOf)));
const labelOf = (container: ContainerStatus): string => `${container.name} (${container.agent})`;
const withoutReason = (fault: string): string => fault.replace(/: .*/, '');

describe('a real cluster of seven', { skip: process.getuid?.() !== 0 && 'needs root' }, () => {
  let browser: Browser;
  before(async () => {
    browser = await openBrowser();
    await startCluster(['--nodes', '7']);
  });
  after(async () => {
    await browser?.close();
    await removeCluster();
  });

  async function openIncidents(...args: readonly string[]): Promise<Visitor> {
    const visitor = await Visitor.open(browser, await regent('inspect', ...args), { viewport: laptop, reducedMotion: 'reduce' });
    await visitor.ready();
    await visitor.show('Incidents');
    return visitor;
  }

  /** Injects faults while the page is open, checks that all accounts of the leader's death agree, and returns the page's. */
  async function observe(leader: ContainerStatus, inject: () => Promise<unknown>): Promise<Reading> {
    await using live = await openIncidents();
    await inject();
    await healthy([idOf(leader)]);
    const id = await eventually('the incident is over', async () => {
      const { failovers, incidents = [] } = await localApi(name).call(getHistory, undefined);
      const { incident } = failovers.find(({ from }) => from.taskId === leader.taskId) ?? {};
      return incidents.find((each) => each.id === incident && each.outcome === 'recovered' && each.endMs < Date.now() - 2_000)?.id;
    });
    const rowIn = ({ page }: Visitor): Locator =>
      page.locator('.incidents tbody tr', { has: page.locator(`td:first-child:text-is("${id}")`), hasNotText: 'ongoing' });
    const reading = await readIncident(rowIn(live));
    await using stored = await openIncidents('--incident', String(id));
    assert.deepEqual(await readIncident(rowIn(stored)), reading);
    stored.assertClean();

    const rows = (await regent('history')).split('\n').map((line) => line.split(/ {2,}/));
    const [failover = [], ...others] = rows
      .filter((cells) => cells[1] === String(id))
      .toSorted((a, b) => Number(a[3] === '-') - Number(b[3] === '-'));
    const causes = [failover, ...others].flatMap((cells) => cells[6]?.replace(/, and at least .* for a daemon$/, '').split('; ') ?? []);
    assert.deepEqual(causes.toSorted(), reading.faults.toSorted());
    assert.deepEqual([failover[2], withoutReason(failover[6] ?? '')], ['failover', `the leader ${labelOf(leader)} is lost`]);
    assert.equal(
      failover[5]?.replace('.0 s', ' s').replace(/(\d\d\.\d) s/, (_, seconds) => `${Math.round(seconds)} s`),
      reading.downtime,
    );
    assert.equal(reading.outages.length, 1);
    assert.ok(reading.outages[0]?.startsWith(`Down for ${reading.downtime}: the leader ${labelOf(leader)} is lost`), reading.outages[0]);
    return reading;
  }

  test('a follower and the leader that are killed at once are both listed and played', async () => {
    const [leader = assert.fail(), follower = assert.fail()] = await members();
    const { faults, steps, outcome } = await observe(leader, () => kill(follower, leader));
    assert.deepEqual(faults.map(withoutReason).toSorted(), [
      `the follower ${labelOf(follower)} is lost`,
      `the leader ${labelOf(leader)} is lost`,
    ]);
    assert.equal(steps.filter((step) => step.includes('has died')).length, 2);
    assert.equal(outcome['Lost'], `${labelOf(leader)}, ${labelOf(follower)}`);
  });

  test("the leader's death after the daemon's causes the downtime, which includes the wait for a daemon", async () => {
    const [leader = assert.fail()] = await members();
    const { pid } = await healthy();
    const { downtime, faults, outages } = await observe(leader, () => {
      process.kill(pid, 'SIGKILL');
      return kill(leader);
    });
    assert.deepEqual(faults.map(withoutReason), ['the active daemon stopped unexpectedly', `the leader ${labelOf(leader)} is lost`]);
    assert.match(downtime, /^at least /);
    assert.match(outages[0] ?? '', /, and at least [\d.]+ m?s of waiting for a daemon$/);
  });

  test('the kill of the leader during a rollout causes the downtime, and what the rollout stops is not lost', async () => {
    const [leader = assert.fail()] = await members();
    const { faults, outcome } = await observe(leader, async () => {
      const sinceMs = Date.now();
      const hasBegun = localApi(name).until(
        ({ decisions }) => eventsSince(decisions, sinceMs).some(({ code }) => code === 'container.evicting'),
        { timeoutMs: 120_000 },
      );
      await Promise.all([regent('apply', '--mem', '1100'), hasBegun.then(() => kill(leader))]);
    });
    assert.match(faults[0] ?? '', /replaced by a rollout$/);
    assert.equal(outcome['Lost'], labelOf(leader));
    assert.match(outcome['Stopped'] ?? '', RegExp(`^${name}-[1-6] `));
  });
});
