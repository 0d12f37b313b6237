import assert from 'node:assert/strict';
import { duplexPair, type Duplex } from 'node:stream';
import { test } from 'node:test';
import { encodeError, unsupportedByDaemon } from '../../../../src/api/errors.ts';
import { refusalOf } from '../../../../src/domain/egress/decision.ts';
import { deployedNetworksReader } from '../../../../src/modes/servers/deployed-networks.ts';
import { parseFacts } from '../../../../src/modes/servers/facts.ts';
import { writeMessage } from '../../../../src/modes/servers/protocol.ts';
import { until } from '../../../support/deadline.ts';
import { deploymentOf, hostOf } from './engine-fixtures.ts';
import { SimulatedSite } from './simulated-site.ts';

const reachable = (addresses: readonly string[], closed: readonly string[]): readonly string[] =>
  addresses.filter((host) => refusalOf({ host, port: 22 }, [], { entries: ['internet'], closed }) === null);

function replying(message: object): Duplex {
  const [client, service] = duplexPair();
  writeMessage(service, message);
  return client;
}

test('egress: internet reaches no address that a host had at the last deploy, even if the host does not answer', async () => {
  using site = new SimulatedSite();
  const link = (ifname: string, local: string): object => ({ ifname, mtu: 1500, addr_info: [{ local, prefixlen: 24 }] });
  const survey = `links ${JSON.stringify([link('lo', '127.0.0.1'), link('eth0', '192.0.2.2'), link('eth1', '198.51.100.2')])}
ipv6-links ${JSON.stringify([link('eth1', '2001:db8::2'), link('eth1', 'fe80::2')])}`;
  const { addresses, ipv6Addresses } = parseFacts(survey, 'the record');
  site.server(2).overrides = { addresses, ipv6Addresses };
  await site.deploy([1, 2, 3]);
  const { deployment } = site.server(1).facts.record ?? assert.fail('no record');
  assert.deepEqual(deployment.hosts[1]?.otherAddresses, ['198.51.100.2', '2001:db8::2']);

  const read = deployedNetworksReader(
    () => deployment,
    () => replying(encodeError(unsupportedByDaemon())),
  );
  assert.deepEqual(reachable(['192.0.2.2', '198.51.100.2', '2001:db8::2', '198.51.100.3'], await read()), ['198.51.100.3']);
});

test('nor an SSH address, nor one that a host reports later; a frozen host delays neither', async () => {
  const deployment = deploymentOf({ hosts: [{ ...hostOf(1), ssh: 'admin@203.0.113.1:2222' }, hostOf(2), hostOf(3)] });
  const [slowClient, slowService] = duplexPair();
  const unused = [slowClient];
  const read = deployedNetworksReader(
    () => deployment,
    ({ index }) => (index === 3 ? unused.pop() : undefined) ?? replying({ reply: ['198.51.100.2', 'not an address'] }),
  );
  const addresses = ['203.0.113.1', '198.51.100.2', '2001:db8::3'];
  assert.deepEqual(reachable(addresses, await read()), ['2001:db8::3']);
  writeMessage(slowService, { reply: ['2001:0db8:0000:0000:0000:0000:0000:0003'] });
  await until('the late reply counts', async () => reachable(addresses, await read()).length === 0, 20_000);
});
