import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { afterAssignment, assignOffers } from '../../../../src/domain/mesos/offer-assignment.ts';
import type { ContainerReport, ContainerReports } from '../../../../src/domain/containers/container-reports.ts';
import { fits, type PlacementOffer } from '../../../../src/domain/mesos/placement.ts';
import { law } from '../../../support/laws.ts';

const need = { cpusMillis: 500, memMillis: 512_000 };
const reportOf = (slot: number, phase: ContainerReport['phase'], agentId: string | null): ContainerReport => ({
  slot,
  taskId: `c-s${slot}-g1-i1`,
  phase,
  agentId,
  hostname: agentId,
  address: null,
  containerId: null,
  replaces: null,
  etcdStarted: false,
  why: '',
});
const offerOf = (offerId: string, agentId: string, cpusMillis: number): PlacementOffer => ({
  offerId,
  agentId,
  hostname: agentId,
  cpusMillis,
  memMillis: 512_000,
  attributes: {},
});
const scenarios = fc.record({
  reports: fc
    .array(fc.tuple(fc.constantFrom('wanted', 'launching', 'member', 'lost'), fc.constantFrom('agent0', 'agent1')), {
      minLength: 1,
      maxLength: 7,
    })
    .map((all): ContainerReports =>
      Object.fromEntries(all.map(([phase, agentId], slot) => [slot, reportOf(slot, phase, phase === 'wanted' ? null : agentId)])),
    ),
  offers: fc
    .array(fc.tuple(fc.constantFrom('agent0', 'agent1', 'agent2'), fc.constantFrom(100, 500, 1_000)), { maxLength: 6 })
    .map((all) => all.map(([agentId, cpusMillis], k) => offerOf(`o${k}`, agentId, cpusMillis))),
});
const wantedIn = (reports: ContainerReports): readonly number[] =>
  Object.values(reports)
    .filter(({ phase }) => phase === 'wanted')
    .map(({ slot }) => slot);

describe('offers', () => {
  law(
    'are assigned to pending containers, one each, and are large enough',
    fc.property(scenarios, ({ reports, offers }) => {
      const { chosen } = assignOffers(reports, need, offers);
      assert.equal(chosen.length, Math.min(wantedIn(reports).length, offers.filter((offer) => fits(offer, need)).length));
      assert.deepEqual(
        chosen.map(({ slot }) => slot),
        wantedIn(reports).slice(0, chosen.length),
      );
      assert.equal(new Set(chosen.map(({ offer }) => offer.offerId)).size, chosen.length);
      for (const { offer } of chosen) assert.ok(fits(offer, need));
    }),
  );

  law(
    'that are unused are declined as too small or idle, so that none is held',
    fc.property(scenarios, ({ reports, offers }) => {
      const { chosen, tooSmall, idle } = assignOffers(reports, need, offers);
      assert.deepEqual(
        [...chosen.map(({ offer }) => offer.offerId), ...tooSmall, ...idle].toSorted(),
        offers.map(({ offerId }) => offerId),
      );
    }),
  );

  law(
    'cause a shortage exactly if a container is left waiting and some were too small',
    fc.property(scenarios, ({ reports, offers }) => {
      const { chosen, tooSmall, shortage } = assignOffers(reports, need, offers);
      assert.equal(shortage !== '', chosen.length < wantedIn(reports).length && tooSmall.length > 0);
    }),
  );

  law(
    'that were used update the reports immediately, so that later offers go to other containers',
    fc.property(scenarios, ({ reports, offers }) => {
      const { chosen } = assignOffers(reports, need, offers);
      const after = afterAssignment(reports, chosen);
      assert.deepEqual(wantedIn(after), wantedIn(reports).slice(chosen.length));
      for (const { slot, offer } of chosen)
        assert.deepEqual([after[slot]?.agentId, after[slot]?.hostname], [offer.agentId, offer.hostname]);
    }),
  );

  test('from avoided agents are used only if there are no others', () => {
    const reports = { 0: reportOf(0, 'wanted', null), 1: reportOf(1, 'member', 'agent2') };
    const slotsAt = (...offers: readonly PlacementOffer[]): readonly string[] =>
      assignOffers(reports, need, offers, (agentId) => (agentId === 'agent1' ? 2 : 0)).chosen.map(({ offer }) => offer.agentId);
    assert.deepEqual(slotsAt(offerOf('o1', 'agent1', 1_000), offerOf('o2', 'agent2', 500)), ['agent2']);
    assert.deepEqual(slotsAt(offerOf('o1', 'agent1', 1_000), offerOf('o2', 'agent2', 100)), ['agent1']);
  });

  test('that are too small are reported with the needed and the offered resources', () => {
    const reports = { 0: reportOf(0, 'wanted', null), 1: reportOf(1, 'wanted', null) };
    const { shortage } = assignOffers(reports, need, [offerOf('o1', 'agent1', 500), offerOf('o2', 'agent2', 100)]);
    assert.equal(shortage, '1 container waits for 0.5 CPUs and 512 MiB: agent2 has 0.1 CPUs and 512 MiB');
    assert.equal(
      assignOffers(reports, need, [offerOf('o2', 'agent2', 100)]).shortage,
      '2 containers wait for 0.5 CPUs and 512 MiB each: agent2 has 0.1 CPUs and 512 MiB',
    );
  });
});
