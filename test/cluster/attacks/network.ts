/** Network attacks on the control plane and the gateway: from a container, another account and a neighbouring host. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { openChaosCluster } from '../../../src/modes/local/chaos/cluster.ts';
import { accessOf, createEtcdJsonClient, endpointsOf } from '../../../src/adapters/clients/etcd-json.ts';
import { readClusterFiles } from '../../../src/modes/local/access/cluster-files.ts';
import { allowedServices } from '../../../src/modes/local/control-plane/control-plane.ts';
import { tableOf } from '../../../src/modes/local/network/firewall.ts';
import { controlListeners } from '../../../src/modes/local/chaos/listeners.ts';
import { loginFile } from '../../../src/modes/local/control-plane/infra-etcd-users.ts';
import { withLock } from '../../../src/util/lock.ts';
import { shellQuote } from '../../../src/util/shell.ts';
import { monitorPort } from '../../../src/domain/storage/ports.ts';
import { scheduleCleanup } from '../../support/cleanup.ts';
import { until } from '../../support/deadline.ts';
import { all, slow } from '../../support/tags.ts';
import { asNobody, asRoot, attackedCluster, inside, leader, status, usesMesosContainerizer, type Result } from './shells.ts';
import { name } from '../rig/test-cluster.ts';

/** A script that prints the `address:port` targets that accept a connection. */
const probe = (targets: readonly string[]): string =>
  targets
    .map((target) => `(timeout 2 bash --norc -c 'exec 3<>/dev/tcp/${target.replace(':', '/')}' 2>/dev/null && echo ${target}) &`)
    .join('\n')
    .concat('\nwait');

const answered = ({ out }: Result): readonly string[] =>
  out
    .split('\n')
    .filter((line) => line !== '')
    .toSorted();

/** A port of each agent that only Felix keeps closed. The Mesos containerizer needs the agent's own port open. */
const guardedPort = (): number => (usesMesosContainerizer() ? monitorPort : 5_051);

/** The listeners that give control of the host: Ceph and its keepers, Mesos and the infra etcd. */
async function controlPlane(): Promise<readonly string[]> {
  const cluster = attackedCluster();
  const own = [cluster.hostAddress, ...cluster.agents.map(({ address }) => address)];
  const found = (await controlListeners(cluster)).map(({ address, port }) => `${address}:${port}`);
  // An external master is not among the cluster's processes, and containers may reach its agents.
  if (usesMesosContainerizer()) found.push(new URL(cluster.mesosMaster).host);
  for (const needed of [`${cluster.hostAddress}:2379`, `${cluster.hostAddress}:5050`, `${own[1]}:${guardedPort()}`])
    assert.ok(found.includes(needed), `${needed} does not listen`);
  return found.toSorted();
}

const awaitRules = (): Promise<boolean> =>
  until('the rules are restored', async () => (await asRoot(`nft list table ip ${tableOf(name)}`)).status === 0, 40_000, 500);

/** Holds the cluster's lock, because the upkeep service would restore the rules within seconds. */
const withoutPacketRules = (attack: string): Promise<Result> =>
  withLock(name, 30_000, () => asRoot(`nft delete table ip ${tableOf(name)}; ${attack}`));

const asNobodyWithoutRules = (script: string): Promise<Result> =>
  withoutPacketRules(`setpriv --reuid=65534 --regid=65534 --clear-groups sh -c ${shellQuote(script)}`);

/** A script that opens idle upgrade requests, prints how many were accepted, and holds them for three seconds. */
const flood = (
  port: number,
  count: number,
  source: string,
  maxUnanswered: number,
): string => `ulimit -n ${count + 100} && exec python3 -I -c '
import socket, sys, time
IP_BIND_ADDRESS_NO_PORT = 24
held = []
for k in range(int(sys.argv[2])):
    one = socket.socket()
    one.settimeout(10)
    try:
        one.setsockopt(socket.IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1)
        one.bind(("${source}", 0))
        one.connect(("127.0.0.1", int(sys.argv[1])))
        one.sendall(b"GET / HTTP/1.1\\r\\nHost: x\\r\\nConnection: Upgrade\\r\\nUpgrade: x\\r\\n\\r\\n")
        held.append(one)
        if len(held) > ${maxUnanswered}: held[-${maxUnanswered}].recv(1, socket.MSG_PEEK)
    except OSError:
        pass
print(len(held), flush=True)
time.sleep(3)' ${port} ${count}`;

async function assertServesDuringFlood(source: string, maxUnanswered: number): Promise<void> {
  const world = await openChaosCluster(name);
  try {
    const headers = { authorization: `token ${world.token}` };
    let isOver = false;
    const attack = asNobody(flood(Number(new URL(world.outside.url).port), 10_000, source, maxUnanswered), 180_000).finally(
      () => (isOver = true),
    );
    const statuses: number[] = [];
    const ask = () => world.outside.ask('/api/me', { headers, signal: AbortSignal.timeout(10_000) });
    while (!isOver) {
      // Browsers also retry if the server has closed a persistent connection (RFC 9112, 9.3.1).
      // If the flood shares this client's address, a new connection is evicted too when the client stalls before it sends.
      const answer = await ask().catch(ask).catch(ask).catch(ask);
      statuses.push(answer.status);
      await answer.body?.cancel();
    }
    const { out, err } = await attack;
    assert.ok(Number(out) > 9_000, `only ${out.trim()} of 10,000 connections were made: ${err}`);
    assert.ok(statuses.length > 5 && statuses.every((status) => status === 200), statuses.join());
  } finally {
    await world.close();
  }
}

export function networkAttacks(): void {
  describe('from a container into the control plane', () => {
    test('no port of an agent or the host is reachable, and the host stays closed without Felix', async () => {
      const targets = await controlPlane();
      const { hostAddress, agents } = attackedCluster();
      const id = await leader();
      assert.deepEqual(answered(await inside(id, probe(targets))), []);
      // The executor of the Mesos containerizer runs in the container's network, so its agent's port is open.
      const allowed = allowedServices(attackedCluster()).map(({ address, port }) => `${address}:${port}`);
      const openAgents = answered(await inside(id, probe(allowed)));
      assert.equal(openAgents.length > 0, usesMesosContainerizer());
      for (const agent of openAgents)
        assert.equal((await inside(id, `/usr/bin/curl -s -m 30 -o /dev/null -w '%{http_code}' http://${agent}/flags`)).out, '401');
      // Felix may restore its rules before the probe connects. That an agent answers shows that they were missing.
      const probeWithoutFelix = async (): Promise<readonly string[] | null> => {
        // The real Felix uses iptables-nft.
        for (const { netns } of agents)
          await asRoot(`for table in calico filter; do nsenter --net=${netns} nft delete table ip $table && break; done`);
        const open = answered(await inside(id, probe(targets)));
        return open.some((target) => target.endsWith(`:${guardedPort()}`)) ? open : null;
      };
      const withoutFelix = await until("without Felix' rules an agent answers", probeWithoutFelix, 60_000, 500);
      assert.deepEqual(
        withoutFelix.filter((target) => target.startsWith(`${hostAddress}:`)),
        [],
      );
      const isClosed = async (): Promise<boolean> => answered(await inside(id, probe(targets))).length === 0;
      await until('Felix restores its rules', isClosed, 40_000, 500);
    });
  });

  describe('from another account', () => {
    test('Mesos, the infra etcd and the agents are unreachable', async () => {
      const targets = await controlPlane();
      const isClosed = async (): Promise<boolean> => answered(await asNobody(probe(targets))).length === 0;
      assert.ok(await isClosed());
      assert.deepEqual(answered(await asRoot(probe(targets))), targets);
      assert.deepEqual(answered(await asNobodyWithoutRules(probe(targets))), targets, 'control: all are reachable without the rules');
      await until('the rules are restored', isClosed, 40_000, 500);
    });

    test('Mesos requires a secret, even without the packet rules', async () => {
      const { mesosMaster } = attackedCluster();
      const ask = (authorization: string): string => `python3 -I -c '
import sys, urllib.request
headers = {"Content-Type": "application/json", "Accept": "application/json", "Authorization": sys.argv[2]}
call = urllib.request.Request(sys.argv[1] + "/api/v1", data=b"{\\"type\\":\\"GET_STATE\\"}", headers=headers)
print(urllib.request.urlopen(call, timeout=4).status)' ${mesosMaster} ${shellQuote(authorization)}`;
      try {
        assert.match((await asNobodyWithoutRules(ask(''))).err, /HTTP Error 401/);
        const { 'mesos-principal': principal, 'mesos-secret-file': secretFile = '' } = readClusterFiles(name).settings;
        const authorization = `Basic ${btoa(`${principal}:${readFileSync(secretFile, 'utf8').trim()}`)}`;
        assert.equal((await asNobodyWithoutRules(ask(authorization))).out, '200\n', 'control: it accepts the secret');
      } finally {
        await awaitRules();
      }
    });

    test('the infra etcd requires a certificate and a login, even without the packet rules', async () => {
      const { infraEtcd, stateDir } = attackedCluster();
      const [endpoint = ''] = endpointsOf(infraEtcd);
      const { cert = '' } = accessOf(infraEtcd);
      const write = (certificate: string, login = ''): string => `python3 -I -c '
import json, ssl, sys, urllib.request
url, certificate, login = sys.argv[1:]
context = ssl._create_unverified_context()
if certificate: context.load_cert_chain(certificate)
def ask(path, body, headers={}):
    request = urllib.request.Request(url + path, json.dumps(body).encode(), headers)
    return urllib.request.urlopen(request, context=context, timeout=4)
headers = {}
if login:
    name, password = login.split(":")
    headers["Authorization"] = json.load(ask("/v3/auth/authenticate", {"name": name, "password": password}))["token"]
print(ask("/v3/kv/put", {"key": "cmVnZW50LWF0dGFjaw==", "value": "eA=="}, headers).status)' ${endpoint} ${shellQuote(certificate)} ${shellQuote(login)}`;
      const loginOf = (user: 'root' | 'gateway'): string => readFileSync(loginFile(stateDir, user), 'utf8').trim();
      const refused = await asNobodyWithoutRules(write(''));
      assert.notEqual(refused.status, 0);
      assert.match(refused.err, /SSL|reset/, 'it is reached, and refuses the connection');
      assert.notEqual((await asNobodyWithoutRules(write(cert))).status, 0, 'that account does not read the certificate');
      const open = `/tmp/${name}-client.pem`;
      try {
        await asRoot(`install -m 644 ${cert} ${open}`);
        const tries = [write(open), write(open, loginOf('gateway'))];
        for (const attempt of tries) assert.match((await asNobodyWithoutRules(attempt)).err, /HTTP Error 403/);
        assert.equal((await asNobodyWithoutRules(write(open, loginOf('root')))).out, '200\n', "control: it accepts root's login");
      } finally {
        await asRoot(`rm -f ${open}`);
        await createEtcdJsonClient(infraEtcd).delete('regent-attack');
        await awaitRules();
      }
    });

    test('a route that root forges is not followed, and is reported and reverted', async () => {
      const key = `/regent/${name}/exposure`;
      const etcd = createEtcdJsonClient(attackedCluster().infraEtcd);
      const original = (await etcd.get(key))?.value ?? '';
      const forged = { ...(JSON.parse(original) as object), epoch: 1_000_000, address: '127.0.0.1', port: 1 };
      await etcd.put(key, JSON.stringify(forged));
      await until('the route is reverted', async () => (await etcd.get(key))?.value === original, 20_000, 100);
      const isReported = async (): Promise<boolean> =>
        (await status()).decisions.some(
          ({ code, fields }) => code === 'store.keys_restored' && fields.paths.some((path) => path.includes(key)),
        );
      await until('the forgery is reported', isReported, 20_000, 250);
      const log = (await asRoot(`cat ${attackedCluster().logDir}/gateway/current`)).out;
      assert.match(log, /refused: the route is not signed/);
      const opened = log
        .split('\n')
        .filter((line) => line.includes('"event":"open"'))
        .join();
      assert.match(opened, /"epoch":\d/);
      assert.doesNotMatch(opened, /"epoch":1000000/);
    });
  });

  describe('on the gateway', () => {
    // The flood waits for answers, because 1,024 requests in progress would use up the limit of the address that it shares with the user.
    test('10,000 idle upgrade requests keep no user from Jupyter', all, () => assertServesDuringFlood('127.0.0.1', 500));

    test('a burst of 10,000 requests from another address keeps no user from Jupyter', slow, () =>
      assertServesDuringFlood('127.0.0.2', 10_000),
    );
  });

  describe('from a neighbouring host', () => {
    test("a route to the cluster's networks reaches nothing there", async () => {
      const { subnet, pool } = attackedCluster();
      const { containers } = await status();
      const targets = [...(await controlPlane()), ...containers.map(({ address }) => `${address}:22`)].toSorted();
      const netns = `${name}-neighbour`;
      const link = `${name}nb`;
      const cleanUp = scheduleCleanup('ip netns delete "$1"; ip link delete "$2"', [netns, link]);
      await asRoot(`set -e
ip netns add ${netns}
ip link add ${link} type veth peer name eth0 netns ${netns}
ip addr add 198.18.77.1/30 dev ${link}
ip link set ${link} up
echo 1 > /proc/sys/net/ipv4/conf/${link}/forwarding
ip -n ${netns} addr add 198.18.77.2/30 dev eth0
ip -n ${netns} link set eth0 up
ip -n ${netns} route add ${subnet} via 198.18.77.1
ip -n ${netns} route add ${pool} via 198.18.77.1`);
      try {
        const attack = `ip netns exec ${netns} sh -c ${shellQuote(probe(targets))}`;
        assert.deepEqual(answered(await asRoot(attack)), []);
        const reached = answered(await withoutPacketRules(attack));
        assert.ok(
          reached.some((target) => target.endsWith(':5050')) && reached.some((target) => target.endsWith(`:${guardedPort()}`)),
          reached.join(),
        );
        await until('the rules are restored', async () => answered(await asRoot(attack)).length === 0, 40_000, 500);
      } finally {
        await cleanUp();
      }
    });
  });
}
