/** What routed egress opens and what it keeps closed. Every address here exists only in the test's own namespaces. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { markBit } from '../../../src/adapters/egress/router/site.ts';
import { gatewayAddress, resolverPort } from '../../../src/domain/egress/routes.ts';
import { installationRoot } from '../../../src/util/installation.ts';
import { until } from '../../support/deadline.ts';
import { ci } from '../../support/tags.ts';
import { canRun, resource } from '../rig/felix/agents.ts';
import { closedAddress, EgressNetwork, hostAddress } from './egress/network.ts';

const refused = 'ConnectionRefusedError';
const unknown = 'gaierror';
const reached = (address: string): string => `${hostAddress} to ${address}`;

for (const layout of ['a local cluster', 'a server'] as const)
  describe(`routed egress on ${layout}`, { skip: !canRun && 'needs root and etcd', ...ci }, () => {
    const network = new EgressNetwork();
    const expect = async (request: string, reply: string): Promise<void> => assert.equal(await network.ask(request), reply);
    const eventually = (request: string, reply: string): Promise<boolean> =>
      until(`${request} gives ${reply}`, async () => (await network.ask(request)) === reply, 40_000, 200);
    const why = (): Promise<string> => network.ask(`why ${gatewayAddress}`);
    /** Evaluates an expression with Node's DNS client `dns`, which is independent of the C library. */
    const query = async (expression: string, namespace = network.container): Promise<unknown> =>
      JSON.parse(
        await namespace.sh(`${process.execPath} --input-type=module`, {
          input: `const dns = new (await import('node:dns/promises')).Resolver({ tries: 1, timeout: 3000 });
            console.log(JSON.stringify(await (${expression}).catch(() => 'failed')))`,
        }),
      );
    before(() => network.start(layout));
    after(() => network[Symbol.asyncDispose]());

    test('names resolve as on the host: from /etc/hosts, a loopback resolver, a search domain, CNAME, SRV and TXT records', async () => {
      await network.allow('file.test,alias.test:5432,web,*.many.test');
      await expect('connect file.test', reached('10.1.0.7'));
      await expect('connect Alias.Test.', reached('10.1.0.5'));
      await expect('connect web', reached('203.0.113.5'));
      await expect('connect a.b.many.test', reached('10.1.0.9'));
      const records = await query(`Promise.all([dns.resolveSrv('_mongodb._tcp.alias.test'), dns.resolveTxt('alias.test')])`);
      assert.partialDeepStrictEqual(records, [[{ name: 'db.test', port: 5432 }], [['replicaSet=one']]]);
      await expect('connect db.test', unknown);
    });

    test('a name may change its address, and have more addresses than fit into a datagram', async () => {
      await network.allow('moving.test:5432');
      await network.move('10.1.1.1');
      await expect('hold moving.test', reached('10.1.1.1'));
      await network.move('10.1.1.2');
      await expect('connect moving.test', reached('10.1.1.2'));
      await expect('reuse moving.test', reached('10.1.1.1'));
      const many = Array.from({ length: 40 }, (_, k) => `10.1.2.${k + 10}`);
      await network.move(...many);
      await expect('resolve moving.test', many.join());
    });

    test('a server behind a tunnel with a small MTU works without ICMP', async (t) => {
      await network.allow('10.1.3.4');
      const segmentSize = async (): Promise<number> => Number(await network.ask('segment-size 10.1.3.4'));
      assert.ok((await segmentSize()) > 1_400, 'without a tunnel, packets keep their size');
      // The other end keeps its MTU, and the link drops larger packets silently.
      await network.host.sh('ip link set eth0 mtu 1380');
      t.after(() => network.host.sh('ip link set eth0 mtu 1500'));
      assert.equal(await network.ask('download 10.1.3.4', network.host), '1440', 'control: the host reaches it');
      await expect('download 10.1.3.4', '1440');
      assert.ok((await segmentSize()) <= 1_340, "the container's own packets fit too");
    });

    test("the choice of a pool knows the addresses of listed names, and a VPN's own routing table", async () => {
      const input = `const { listedNetworks } = await import('${installationRoot}/src/adapters/egress/listed-networks.ts');
        const { formatNet, routedNetworks } = await import('${installationRoot}/src/modes/local/network/addresses.ts');
        const listed = await listedNetworks(['db.test:5432', 'missing.test', '*.many.test', 'internet']);
        console.log(listed.map(({ label }) => label).join(), (await routedNetworks()).map(formatNet).join());`;
      const script = `ip route add 10.60.3.0/24 dev eth0 table 52; ${process.execPath} --input-type=module`;
      assert.match(await network.host.sh(script, { input }), /^db\.test \(10\.1\.0\.5\) \S*10\.60\.3\.0\/24/);
    });

    test('a name with only an IPv6 address fails with a reason', async () => {
      await network.allow('six.test');
      await expect('resolve six.test', unknown);
      assert.match(await why(), /six\.test has only IPv6 addresses/);
    });

    test('an unlisted port is refused at once, with a reason', async () => {
      await network.allow('db.test:5432,10.1.0.6:5432');
      for (const host of ['db.test', '10.1.0.6']) for (let k = 0; k < 10; k += 1) await expect(`connect ${host} 8080`, refused);
      assert.match(await why(), /db\.test:8080 is not listed/);
      await network.allow('db.test:8080,10.1.0.6');
      await expect('connect db.test 8080', reached('10.1.0.5'));
      await expect('connect 10.1.0.6 8080', reached('10.1.0.6'));
    });

    test('a name that rebinds to a closed address opens nothing', async () => {
      await network.allow('moving.test,0.0.0.0/0');
      await network.move('203.0.113.8');
      await expect('connect moving.test', reached('203.0.113.8'));
      for (const address of [closedAddress, hostAddress, '127.0.0.1']) {
        await network.move(address);
        assert.match(await network.ask('connect moving.test', network.host), / to /, 'control: the host reaches it');
        await expect('connect moving.test', unknown);
      }
      for (const address of [closedAddress, hostAddress, gatewayAddress]) await expect(`connect ${address}`, refused);
      for (const port of [2379, resolverPort]) await expect(`connect 10.230.0.1 ${port} 0.3`, 'TimeoutError');
      assert.match(await why(), /moving\.test is a loopback, link-local, host or cluster address/);
    });

    test('a query for an unlisted name reaches no DNS server', async () => {
      await network.allow('many.test');
      for (const name of ['secret.test', 'secret.many.test', 'secretmany.test', 'file.test']) await expect(`resolve ${name}`, unknown);
      const others = `Promise.any([dns.resolveTxt('secret.many.test'), dns.resolveSrv('_a._tcp.secret.many.test')])`;
      const directly = (name: string): string => `dns.setServers(['${hostAddress}']), dns.resolve4('${name}')`;
      for (const expression of [others, directly('secret.many.test')]) assert.equal(await query(expression), 'failed');
      assert.deepEqual(await query(directly('many.test'), network.outside), ['10.1.0.9'], 'control: that server answers others');
      await network.allow('*.many.test');
      await expect('resolve control.many.test', '10.1.0.9');
      assert.match(network.queries, /control\.many\.test/);
      assert.doesNotMatch(network.queries, /secret/);
    });

    test('internet excludes private addresses, and with a site proxy only its exceptions go directly', async () => {
      await network.allow('internet');
      await expect('connect web.test', reached('203.0.113.5'));
      await expect('connect db.test', unknown);
      await expect('connect 10.1.0.5', refused);
      await network.allow('internet,db.test', ['db.test:5432', '10.1.0.6']);
      await expect('connect db.test', reached('10.1.0.5'));
      for (const target of ['db.test 8080', '203.0.113.5', '10.1.0.6']) await expect(`connect ${target}`, refused);
      await expect('connect web.test', unknown);
    });

    test("a host entry opens one port, on the host's loopback, under its own name and at its address", async () => {
      await network.allow('host.regent.internal:5432,self.test');
      for (const host of ['host.regent.internal', 'self.test']) await expect(`connect ${host}`, '127.0.0.1 to 127.0.0.1');
      assert.match(await network.ask(`connect ${hostAddress}`), / to 192\.0\.2\.1$/);
      for (const host of ['host.regent.internal', 'self.test', hostAddress]) await expect(`connect ${host} 8080`, refused);
    });

    test('a connection survives a killed router and other changes, and closes with its rule even while it is idle', async () => {
      await network.allow('internet,db.test');
      await expect('hold db.test', reached('10.1.0.5'));
      await expect('hold web.test', reached('203.0.113.5'));
      await network.allow('web.test,db.test');
      await network.killRouter();
      await expect('reuse db.test', reached('10.1.0.5'));
      network.startRouter();
      await network.allow('web.test');
      await expect('wait db.test', 'ConnectionAbortedError');
      await expect('connect 10.1.0.5', refused);
      await expect('reuse web.test', reached('203.0.113.5'));
    });

    test('each layer alone blocks an unlisted port', async () => {
      await network.allow('db.test:5432');
      const inBoth = (input: string): Promise<unknown> =>
        Promise.all([...new Set([network.host, network.agent])].map((namespace) => namespace.sh('nft -f -', { input })));
      const policy = resource('globalnetworkpolicies', 'default.fault');
      const spec = { order: 1, selector: 'all()', types: ['Egress'], egress: [{ action: 'Allow' }] };
      const value = { kind: 'GlobalNetworkPolicy', apiVersion: 'projectcalico.org/v3', metadata: { name: 'default.fault' }, spec };
      await inBoth(
        `table ip fault { chain marking { type filter hook prerouting priority -160; tcp dport 8080 ct mark set ${markBit}; }; }`,
      );
      await expect('connect db.test 8080 1', 'TimeoutError');
      await network.etcdctl(`put ${policy} '${JSON.stringify(value)}'`);
      await eventually('connect db.test 8080 1', reached('10.1.0.5'));
      await inBoth('delete table ip fault');
      await expect('connect db.test 8080', refused);
      await network.etcdctl(`del ${policy}`);
    });

    test('the host does not become a router for its neighbours, until its operator enables forwarding', async () => {
      await network.allow('internet');
      const cross = (): Promise<string> => network.ask('connect 203.0.113.5 5432 1', network.neighbour);
      assert.equal(await cross(), 'TimeoutError');
      // A server's own table keeps blocking this.
      if (layout === 'a server') return;
      await network.host.sh('sysctl -qw net.ipv4.ip_forward=1');
      await until('the host routes', async () => (await cross()) === '198.51.100.2 to 203.0.113.5');
      await network.host.sh('sysctl -qw net.ipv4.ip_forward=0 net.ipv4.conf.br0.forwarding=1');
      await eventually('connect web.test 5432 1', reached('203.0.113.5'));
    });

    test('access returns after the host loads a firewall that drops by default, whose own denials still apply', async () => {
      await network.allow('db.test,web.test,host.regent.internal:5432');
      await network.host.sh('iptables-nft -P FORWARD DROP; iptables-nft -I FORWARD -p tcp --dport 8080 -j DROP; nft -f -', {
        input: `delete table ip regent-lab.egress
          table inet site {
            chain input { type filter hook input priority 0; policy drop; iif lo accept; tcp dport 2379 accept; }
            chain forward { type filter hook forward priority 0; ip daddr 203.0.113.5 drop; counter drop; }
          }`,
      });
      await eventually(`connect ${gatewayAddress} 5432 1`, '127.0.0.1 to 127.0.0.1');
      await expect('connect db.test', reached('10.1.0.5'));
      for (const denied of ['web.test 5432', 'db.test 8080']) await expect(`connect ${denied} 0.5`, 'TimeoutError');
    });

    test('none closes every connection, lets no query out, and leaves nothing on the host', async () => {
      await network.allow('db.test,*.many.test');
      await expect('hold db.test', reached('10.1.0.5'));
      await network.allow('none');
      await expect('wait db.test', 'ConnectionAbortedError');
      await expect('connect 10.1.0.5', refused);
      assert.equal(await query(`dns.resolve4('late.many.test')`), 'failed');
      assert.doesNotMatch(network.queries, /late\.many/);
      assert.doesNotMatch(await network.host.sh('nft list ruleset; iptables-nft-save'), /regent-lab\.egress|regent lab egress/);
      assert.doesNotMatch(await network.etcdctl('get --prefix --keys-only /calico/resources'), /egress/);
      // On a server, the embedded Felix enables forwarding on all links again at each refresh, and the router must leave that alone.
      const switches = await network.host.sh('cd /proc/sys/net/ipv4/conf; cat all/forwarding eth?/forwarding br0/route_localnet | xargs');
      assert.match(switches.trim(), layout === 'a server' ? /^(0 0 0|1 1 1) 0$/ : /^0 0 0 0$/);
    });
  });
