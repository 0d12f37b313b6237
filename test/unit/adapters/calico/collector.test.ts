/** The detection of orphaned records. test/contract/calico-datastore.test.ts covers their release. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { groupByContainer, isOrphan } from '../../../../src/adapters/calico/collector.ts';
import { assignAddress } from '../../../../src/stand-ins/calico/cni/ipam.ts';
import type { KeyValue } from '../../../../src/adapters/clients/etcd-json.ts';
import { createMemoryEtcd } from '../../../support/memory-etcd.ts';

const endpointsPrefix = '/calico/resources/v3/projectcalico.org/workloadendpoints/';

async function withAddresses(...ids: readonly string[]) {
  const etcd = createMemoryEtcd();
  etcd.set('/calico/resources/v3/projectcalico.org/ippools/net', {
    metadata: { name: 'net' },
    spec: { cidr: '10.60.0.0/28', blockSize: 30 },
  });
  const addresses: string[] = [];
  for (const id of ids) addresses.push(await assignAddress(etcd.client, { node: 'agent1', handle: `net.${id}`, pools: [], address: null }));
  return { etcd, addresses };
}

async function holdings(etcd: Awaited<ReturnType<typeof withAddresses>>['etcd'], network = 'net') {
  const list = async (prefix: string): Promise<readonly KeyValue[]> => (await etcd.client.list(prefix)).keys;
  return groupByContainer(
    network,
    await list(endpointsPrefix),
    await list('/calico/ipam/v2/handle/'),
    await list('/calico/ipam/v2/assignment/ipv4/block/'),
  );
}

describe("a container's records", () => {
  test('are its handle, the blocks of its addresses and its endpoint', async () => {
    const { etcd, addresses } = await withAddresses('one', 'two');
    etcd.set(`${endpointsPrefix}default/x`, { spec: { node: 'agent1', containerID: 'one', profiles: ['net'], ipNetworks: [] } });
    const found = await holdings(etcd);
    assert.deepEqual(
      found.map(({ containerId, addresses: own, parts }) => [containerId, own, parts.length]),
      [
        ['one', [addresses[0]], 3],
        ['two', [addresses[1]], 2],
      ],
    );
  });

  test('include an address whose handle was deleted, and a handle without an address', async () => {
    const { etcd, addresses } = await withAddresses('one');
    await etcd.client.delete('/calico/ipam/v2/handle/net.one');
    etcd.set('/calico/ipam/v2/handle/net.two', { block: {} });
    assert.deepEqual(
      (await holdings(etcd)).map(({ containerId, addresses: own }) => [containerId, own]),
      [
        ['two', []],
        ['one', addresses],
      ],
    );
  });

  test('exclude those of other networks and of tunnels', async () => {
    const { etcd } = await withAddresses('one');
    etcd.set('/calico/ipam/v2/handle/ipip-tunnel-addr-agent1', { block: {} });
    etcd.set(`${endpointsPrefix}default/x`, { spec: { node: 'agent1', containerID: 'one', profiles: ['net'], ipNetworks: [] } });
    assert.deepEqual(await holdings(etcd, 'other'), []);
  });
});

describe('a container is an orphan', () => {
  const holding = (nodes: readonly string[]) => ({
    containerId: '0123456789abcdef',
    nodes: new Set(nodes),
    handles: new Set<string>(),
    addresses: [],
    parts: [],
  });
  const wired = new Set(['lo', 'cali0123456789a']);
  const bare = new Set(['lo']);

  test('if its agent does not have its link', () => {
    assert.equal(isOrphan(holding(['agent1']), new Map([['agent1', bare]])), true);
    assert.equal(isOrphan(holding(['agent1']), new Map([['agent1', wired]])), false);
  });

  test('unless its agent is unknown, or the links cannot be listed', () => {
    assert.equal(isOrphan(holding(['agent9']), new Map([['agent1', bare]])), false);
    assert.equal(isOrphan(holding(['agent1']), new Map([['agent1', null]])), false);
  });

  test('without a named agent, only if no agent has its link', () => {
    assert.equal(
      isOrphan(
        holding([]),
        new Map([
          ['agent1', bare],
          ['agent2', bare],
        ]),
      ),
      true,
    );
    assert.equal(
      isOrphan(
        holding([]),
        new Map([
          ['agent1', bare],
          ['agent2', wired],
        ]),
      ),
      false,
    );
    assert.equal(isOrphan(holding([]), new Map()), false);
  });
});
