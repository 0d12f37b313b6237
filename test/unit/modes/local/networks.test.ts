import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listedNetworks } from '../../../../src/adapters/egress/listed-networks.ts';
import type { DaemonContext } from '../../../../src/daemon/context.ts';
import { hiddenDestinations } from '../../../../src/daemon/features/hidden-destinations.ts';
import { ownNetworks } from '../../../../src/modes/local/network/addresses.ts';
import { planCluster, type HostState } from '../../../../src/modes/local/settings/settings.ts';
import { trial } from './trial.ts';

async function plan(egress: string, host: Partial<HostState> = {}) {
  const destinations = { listed: await listedNetworks(egress.split(',')), routed: [] };
  return planCluster({ ...trial, pool: undefined, destinations }, { standing: null, former: null, taken: [], ...host });
}

test("a new cluster's networks avoid what egress lists, as far as they can", async () => {
  for (const [egress, subnet, pool] of [
    ['internet', '10.50.0.0/24', '10.60.0.0/16'],
    ['10.60.3.4:5432', '10.50.0.0/24', '10.61.0.0/16'],
    ['10.50.0.7,10.60.0.0/15', '10.51.0.0/24', '10.62.0.0/16'],
    ['10.0.0.0/8', '172.16.0.0/24', '172.18.0.0/16'],
    ['0.0.0.0/0,10.60.3.4', '10.50.0.0/24', '10.61.0.0/16'],
  ] as const)
    assert.partialDeepStrictEqual(await plan(egress), { subnet, pool });
});

test('an existing cluster keeps its pool, and only a start moves its bridge away from a destination', async () => {
  const cluster = await plan('none');
  assert.deepEqual(await plan('10.60.3.4,10.50.0.7', { standing: cluster }), cluster);
  assert.deepEqual(await plan('10.0.0.0/8', { former: cluster }), cluster);
  assert.partialDeepStrictEqual(await plan('10.60.3.4,10.50.0.7', { former: cluster }), { subnet: '10.51.0.0/24', pool: cluster.pool });
});

test('apply and the status name the pool for as long as it hides a destination', async () => {
  const settings = { egress: ['10.60.3.4:5432', '10.0.0.0/8'] };
  const afterApply: DaemonContext['afterApply'] = new Set();
  const extensions: (() => object)[] = [];
  const actor = { getSnapshot: () => ({ context: { commands: {} } }), subscribe: () => {} };
  const daemon = { settings, actor, afterApply, extendStatus: (fields: () => object) => extensions.push(fields) };
  await hiddenDestinations(ownNetworks(await plan('none')))(daemon as unknown as DaemonContext);
  const [hook = assert.fail('no hook')] = afterApply;
  const apply = () => hook({ egress: settings.egress.join() });
  const egressWarnings = await apply();
  assert.match(egressWarnings.join(), /^egress: the cluster's pool 10.60.0.0\/16 hides 10.60.3.4 from notebooks.*up --pool CIDR/);
  assert.deepEqual(extensions[0]?.(), { egressWarnings });
  settings.egress = ['10.61.3.4'];
  assert.deepEqual([await apply(), extensions[0]?.()], [[], {}]);
});
