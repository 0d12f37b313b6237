import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RegentError } from '../../../../src/domain/errors.ts';
import { formats } from '../../../../src/domain/formats.ts';
import { installationRoot } from '../../../../src/util/installation.ts';
import { chooseStrategy, etcdMinorOf, type Release } from '../../../../src/provision/versions/compatibility.ts';
import type { UpgradeRecord } from '../../../../src/targets/local/upgrade/record.ts';
import { recordFor, runUpgrade } from '../../../../src/targets/local/upgrade/sequence.ts';

class Cluster {
  readonly parts = { services: 'old', containers: 'old', current: 'old' };
  record: UpgradeRecord | null = null;
  failures: Partial<Record<UpgradeRecord['step'], `REGENT_${string}`>> = {};

  /** Resolves to `done`, `killed` or an error code. The command is killed before or after the effect of a step, at point `killAt`. */
  upgrade(to: string, killAt = 0): Promise<string> {
    const record = recordFor(to, this.record, { from: this.parts.current, previousFiles: { run: this.parts.services } });
    return new Promise((resolve) => {
      let points = 0;
      const point = (): Promise<void> => (++points === killAt ? new Promise(() => resolve('killed')) : Promise.resolve());
      const step = (name: UpgradeRecord['step'], effect: object) => async (): Promise<void> => {
        const code = this.failures[name];
        await point();
        if (code !== 'REGENT_ROLLED_BACK') Object.assign(this.parts, effect);
        await point();
        if (code !== undefined) throw new RegentError(code, name);
      };
      const steps = {
        services: step('services', { services: to }),
        containers: step('containers', { containers: to }),
        commit: step('commit', { current: to }),
        rollback: step('rollback', { services: record.previousFiles['run'], current: record.from }),
      };
      runUpgrade(record, steps, (next) => (this.record = next)).then(
        () => resolve('done'),
        (error: RegentError) => resolve(error.code),
      );
    });
  }

  assertSettledAt(version: string): void {
    assert.deepEqual([this.parts, this.record], [{ services: version, containers: version, current: version }, null]);
  }
}

for (const [title, failures, points, result, version] of [
  ['a healthy version completes', {}, 6, 'done', 'new'],
  ['a broken service rolls back', { services: 'REGENT_NOT_WHOLE' }, 4, 'REGENT_ROLLED_BACK', 'old'],
  ['a broken image rolls back', { containers: 'REGENT_ROLLED_BACK' }, 6, 'REGENT_ROLLED_BACK', 'old'],
] as const)
  test(`an upgrade to ${title}, wherever it was killed before`, async () => {
    for (let killAt = 1; killAt <= points; killAt += 1) {
      const cluster = Object.assign(new Cluster(), { failures });
      assert.equal(await cluster.upgrade('new', killAt), 'killed');
      assert.equal(await cluster.upgrade('new'), result);
      cluster.assertSettledAt(version);
    }
  });

test('an unfinished upgrade can be redirected to the old version or to a third one', async () => {
  for (const target of ['old', 'third'])
    for (let killAt = 1; killAt <= 6; killAt += 1) {
      const cluster = new Cluster();
      await cluster.upgrade('new', killAt);
      assert.equal(await cluster.upgrade(target), 'done');
      cluster.assertSettledAt(target);
    }
});

test('the services are not rolled back while the outcome of the rollout is unknown', async () => {
  const cluster = new Cluster();
  cluster.failures = { containers: 'REGENT_TIMEOUT' };
  assert.equal(await cluster.upgrade('new'), 'REGENT_TIMEOUT');
  assert.deepEqual([cluster.parts.services, cluster.record?.step], ['new', 'containers']);
});

test('a rollback to 0.4.0 is a rolling upgrade', () => {
  const etcdMinor = etcdMinorOf(installationRoot);
  const earlier = { id: '0.4.0', formats: { stateFolder: 2, keyFile: 2, store: 2, backup: 1 }, etcdMinor };
  assert.equal(chooseStrategy({ id: 'this', formats, etcdMinor }, earlier, []), 'rolling');
});

test('newer stored formats need a restart, and older ones or unknown settings are refused', () => {
  const from: Release = { id: 'a', formats: { store: 2 }, etcdMinor: etcdMinorOf(installationRoot) };
  const choose = (to: Partial<Release>, unknown: string[] = []): string => chooseStrategy(from, { ...from, ...to }, unknown);
  assert.equal(choose({ formats: { store: 2, added: 1 } }), 'rolling');
  for (const to of [{ formats: { store: 3 } }, { etcdMinor: from.etcdMinor + 1 }]) assert.equal(choose(to), 'restart');
  for (const to of [{ formats: { store: 1 } }, { formats: {} }, { etcdMinor: 4 }])
    assert.throws(() => choose(to), { code: 'REGENT_DOWNGRADE' });
  assert.throws(() => choose({}, ['quota']), /does not support the setting quota/);
});
