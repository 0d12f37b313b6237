/** A cluster with standbys, from an npm installation: faults, broken conditions, key rotation, and a purge that leaves nothing. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { faultNames } from '../../../src/domain/fault-names.ts';
import { faults, observeRoles } from '../../../src/operations/verify/chaos/faults.ts';
import { checkConditions } from '../../../src/operations/verify/conditions.ts';
import { allPass, passesQuickCheck } from '../../../src/operations/verify/chaos/quick-check.ts';
import type { ChaosCluster } from '../../../src/operations/verify/chaos/cluster.ts';
import { openChaosCluster } from '../../../src/modes/local/chaos/cluster.ts';
import { localApi, readStatusOf } from '../../../src/modes/local/access/api.ts';
import { readDescription, type LocalCluster } from '../../../src/modes/local/description.ts';
import { withLock } from '../../../src/util/lock.ts';
import { daemonServices, servicePid } from '../../../src/modes/local/host/services.ts';
import { scheduleCleanup } from '../../support/cleanup.ts';
import { clusterName } from '../../support/cluster-name.ts';
import { isFullRun } from '../../support/extent.ts';
import { until } from '../../support/deadline.ts';
import { lossTests } from './losses.ts';
import { findSecrets } from './find-secrets.ts';
import { nodeImage } from '../../../src/host/image/image.ts';
import { spread } from '../../../src/operations/spread.ts';
import { tryCommand, type CommandResult } from '../../../src/util/process.ts';
import { runRound, type LastCheck } from '../../../src/operations/verify/chaos/round.ts';
import { temporaryFolder, timeoutMs } from '../../package/installation.ts';
import { freePort } from '../../support/free-ports.ts';
import { slow } from '../../support/tags.ts';
import { installRegent, type Installation } from './installed.ts';
import { generator } from '../../../src/modes/local/chaos/inject.ts';
import { leftovers } from './leftovers.ts';

const name = clusterName('t');

let installation: Installation;

const regent = (...args: string[]): Promise<CommandResult> => regentWith({}, ...args);

/** Root's umask often excludes other users, and must not affect the modes of Regent's files. */
function regentWith(env: Readonly<Record<string, string>>, ...args: string[]): Promise<CommandResult> {
  const line = ['-c', 'umask 077; exec "$@"', 'sh', installation.program, ...args];
  return tryCommand('sh', line, { env: { ...installation.env, ...env }, timeoutMs });
}

function sh(script: string): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile('sh', ['-c', script], (error, stdout, stderr) =>
      error === null ? resolve(stdout) : reject(new Error(`${script}: ${stderr || error.message}`)),
    );
  });
}

interface UpAnswer {
  readonly jupyterUrl: string;
  readonly token: string;
  readonly dockerHost: string;
  readonly nodes: readonly {
    readonly name: string;
    readonly address: string;
    readonly agent: string;
    readonly containerId: string;
    readonly leader: boolean;
  }[];
}

interface Container {
  readonly containerId: string;
  readonly address: string;
  readonly agent: string;
}

interface VerifyAnswer {
  readonly ok: boolean;
  readonly conditions: readonly {
    readonly id: string;
    readonly ok: boolean;
    readonly probes: number;
    readonly failed: readonly string[];
  }[];
}

/** The smallest pool that is allowed, so that leaked addresses soon exhaust it. */
const pool = '10.251.8.0/26';

/** Every service that can have a standby has one, so that its failover is tested too. */
async function runUp(port: number, ...more: readonly string[]): Promise<string> {
  const options = `--name ${name} --pool ${pool} --listen 0.0.0.0:${port} --insecure --standbys 1 --masters 3`;
  const { exitCode, stdout, stderr } = await regent(
    'up',
    ...options.split(' '),
    '--storage',
    'replicated',
    '--storage-size',
    '4G',
    ...more,
  );
  assert.equal(exitCode, 0, stderr);
  return stdout;
}

const up = async (port: number): Promise<UpAnswer> => JSON.parse(await runUp(port, '--json', '--quiet')) as UpAnswer;

/** Gives access to the cluster in this process, which is cheaper than running `./regent verify`. */
async function inWorld<T>(use: (world: ChaosCluster) => Promise<T>): Promise<T> {
  const world = await openChaosCluster(name);
  try {
    return await use(world);
  } finally {
    await world.close();
  }
}

async function failing(): Promise<{ ids: string[]; why: string }> {
  const failed = (await inWorld((world) => checkConditions(world))).filter(({ ok }) => !ok);
  return { ids: failed.map(({ id }) => id), why: failed.flatMap((condition) => condition.failed).join('; ') };
}

/** Checks up to three times, because a probe of another condition can time out on a busy machine. */
async function failsOnly(...expected: readonly string[]): Promise<void> {
  let result = await failing();
  for (let checks = 1; checks < 3 && result.ids.join() !== expected.join(); checks += 1) result = await failing();
  assert.deepEqual(result.ids, expected, `${result.ids.join()}: ${result.why}`);
}

/** Waits until all conditions hold. */
async function repaired(): Promise<void> {
  let last = 'the quick conditions never held';
  const isHealthy = async (): Promise<boolean> => {
    if (!(await inWorld((world) => passesQuickCheck(world, checkConditions)).catch(() => false))) return false;
    const { ids, why } = await failing();
    last = `${ids.join()}: ${why}`;
    return ids.length === 0;
  };
  await until('all conditions hold', isHealthy, 60_000, 200).catch((error: unknown) => assert.fail(`${String(error)}: ${last}`));
}

describe('a cluster from an npm installation', () => {
  const folder = temporaryFolder();
  let port = 0;
  let report = '';
  let first: UpAnswer;
  let cluster: LocalCluster;
  const docker = (args: string): Promise<string> => sh(`docker -H ${cluster.dockerHost} ${args}`);

  before(async () => {
    port = await freePort();
    installation = await installRegent(folder);
    report = await runUp(port);
    first = await up(port);
    cluster = readDescription(name) ?? assert.fail('there is no rig');
  });
  after(async () => {
    if (installation !== undefined) await regent('down', '--name', name, '--purge', '--quiet');
    rmSync(folder, { recursive: true, force: true });
  });

  /**
   * Damages a follower of a healthy cluster. The daemons are stopped meanwhile, because they would repair the damage before it is checked.
   * On a busy machine etcd may then elect another leader, which breaks further conditions, so such an attempt is repeated.
   */
  const withoutDaemons = async (damage: (follower: Container) => Promise<void>, attempts = 3): Promise<void> => {
    await repaired();
    const [target, leader] = [await follower(), await container(true)];
    const daemons = daemonServices(join(cluster.runDir, 'service')).map((daemon) => join(cluster.runDir, 'service', daemon));
    try {
      await sh(`sv -w 60 down ${daemons.join(' ')}`);
      return await damage(target);
    } catch (error) {
      const roles = await inWorld((world) => observeRoles(world, Math.random)).catch(() => null);
      if (attempts === 1 || roles === null || roles.leader.address === leader.address) throw error;
    } finally {
      await sh(`sv up ${daemons.join(' ')}`);
    }
    return withoutDaemons(damage, attempts - 1);
  };

  const container = async (isLeader: boolean): Promise<Container> => {
    const role = isLeader ? 'leader' : 'follower';
    return until(`the status has a ${role}`, async () => {
      // A daemon that has just started does not respond yet.
      const status = await readStatusOf(name).catch(() => null);
      const { containerId, address, agent } = status?.containers.find(({ etcdMember }) => etcdMember === role) ?? {};
      return containerId != null && address != null && agent != null ? { containerId, address, agent } : null;
    });
  };
  const follower = () => container(false);

  test('up serves three containers on three agents, and all conditions hold', async () => {
    assert.equal(first.nodes.length, 3);
    assert.equal(new Set(first.nodes.map(({ agent }) => agent)).size, 3);
    assert.deepEqual(
      first.nodes.map((node) => node.name),
      [`${name}-0`, `${name}-1`, `${name}-2`],
    );
    const { conditions, ok } = JSON.parse((await regent('verify', '--name', name, '--json')).stdout) as VerifyAnswer;
    assert.ok(ok, JSON.stringify(conditions.flatMap(({ failed }) => failed)));
    assert.deepEqual(
      conditions.map(({ id }) => id),
      ['C1', 'C2', 'C3', 'C4', 'C5', 'C6', 'C7', 'C8', 'C9'],
    );
    for (const { id, probes } of conditions) assert.ok(probes > 0, id);
  });

  test("the installed package uses the checkout's image, names its own command in hints, and passes doctor", async () => {
    assert.equal(cluster.image, nodeImage().tag);
    assert.match(report, / regent status --name/);
    const { exitCode, stdout } = await regent('doctor', '--name', name);
    assert.equal(exitCode, 0, stdout);
    assert.match(stdout, /No errors/);
  });

  test('a repeated up reports the same containers', async () => {
    assert.deepEqual((await up(port)).nodes, first.nodes);
  });

  test('up with other settings is refused, and names the current value', async () => {
    const result = await regent('up', '--name', name, '--nodes', '5');
    assert.equal(result.exitCode, 2);
    assert.match(result.stderr, /--nodes.*runs with 3/);
    const fromEnvironment = await regentWith({ REGENT_NODES: '5' }, 'up', '--name', name);
    assert.equal(fromEnvironment.exitCode, 2);
    assert.match(fromEnvironment.stderr, /REGENT_NODES.*runs with 3/);
  });

  test('Jupyter is reached from a namespace outside the cluster', async () => {
    const namespace = `${name}-outside`;
    const cleanUp = scheduleCleanup('ip netns delete "$1"; ip link delete "$2"', [namespace, `${name}o`]);
    await sh(
      `ip netns add ${namespace} && ip link add ${name}o type veth peer name eth0 netns ${namespace} && ip addr add ` +
        `10.251.7.1/30 dev ${name}o && ip link set ${name}o up && ip -n ${namespace} addr add 10.251.7.2/30 dev eth0 && ip -n ` +
        `${namespace} link set eth0 up`,
    );
    try {
      const answer = await sh(`ip netns exec ${namespace} curl -fsS -m 10 'http://10.251.7.1:${port}/api/me?token=${first.token}'`);
      assert.match(answer, /"identity"/);
    } finally {
      await cleanUp();
    }
  });

  /** After a lost host, the cluster is healthy only minutes later, when Mesos has given the host up. */
  const leftOut = new Set<string>(['lose-agent']);
  const inDefaultRun = new Set<string>(['kill-leader', 'freeze-daemon', 'kill-agent', 'kill-master', 'kill-zookeeper', 'partition']);
  describe('each fault', () => {
    const random = generator(1);
    const last: LastCheck = { conditions: null };
    let world: ChaosCluster;
    before(async () => {
      world = await openChaosCluster(name);
    });
    after(() => world.close());

    for (const fault of faultNames.filter((each) => (isFullRun ? !leftOut.has(each) : inDefaultRun.has(each)))) {
      test(`${fault} is repaired`, async (t) => {
        // A fault on an agent with two containers would cost etcd its quorum.
        if ((await readStatusOf(name)).whole) await spread(localApi(name), () => undefined);
        const round = await runRound(world, faults[fault], random, last);
        t.diagnostic(`${round.did}: downtime ${round.serviceGapMs} ms, healthy after ${round.repairedMs} ms`);
        assert.deepEqual(round.failed, []);
        assert.equal(typeof round.closedAfterElectionMs === 'number', faults[fault].changesLeader);
      });
    }
  });

  /** Each service, with the conditions that depend on it. */
  const parts = {
    dockerd: ['C1', 'C3'],
    'infra-etcd': ['C2', 'C8'],
    'ceph-osd-agent1': ['C6'],
    'storage-keeper-agent1': ['C6'],
    'share-agent1': ['C6'],
    'felix-agent1': ['C2', 'C9'],
    gateway: ['C8'],
  };
  for (const [part, conditions] of Object.entries(parts)) {
    test(`${part} is restarted after a kill, and its conditions hold again`, async () => {
      const pid = servicePid(join(cluster.runDir, 'service'), part) ?? assert.fail(`${part} does not run`);
      process.kill(pid, 'SIGKILL');
      await until(`${part} runs again`, () => ![null, pid].includes(servicePid(join(cluster.runDir, 'service'), part)), 60_000);
      const isPassing = (): Promise<boolean> =>
        inWorld(async (world) => allPass(await checkConditions(world, conditions))).catch(() => false);
      await until(`${conditions.join()} hold`, isPassing, 60_000, 200);
    });
  }

  test('an agent recovers after its link was down for eight seconds', slow, async () => {
    const { agent } = await follower();
    const netns = cluster.agents.find((candidate) => candidate.name === agent)?.netns ?? '';
    await sh(`nsenter --net=${netns} ip link set eth0 down`);
    await delay(8_000);
    await sh(`nsenter --net=${netns} ip link set eth0 up`);
    await repaired();
  });

  test('C1, C2, C5 and C7 fail for a foreign container, a blocked address, a stopped sshd and a second Jupyter', async () => {
    await withoutDaemons(async ({ containerId, address, agent }) => {
      const netns = cluster.agents.find((candidate) => candidate.name === agent)?.netns ?? '';
      const nft = (rules: string): Promise<string> => sh(`nsenter --net=${netns} nft '${rules}'`);
      const foreign = await docker(`run -d --network none --entrypoint sleep ${cluster.image} 900`);
      try {
        await nft(
          `table inet blocked { chain forward { type filter hook forward priority -300; ip daddr ${address} tcp dport 9 drop; }; }`,
        );
        await docker(`exec ${containerId} sv down sshd`);
        const listen = 'import socket,time; s=socket.create_server(("",8888)); open("/tmp/listening","w"); time.sleep(900)';
        await docker(`exec -d ${containerId} python3 -c '${listen}'`);
        await until('it listens', () => docker(`exec ${containerId} ls /tmp/listening`).catch(() => null), 60_000, 100);
        await failsOnly('C1', 'C2', 'C5', 'C7');
      } finally {
        await docker(`rm -f ${foreign}`);
        await nft('delete table inet blocked');
        await docker(`exec ${containerId} sv up sshd`);
        await docker(`exec ${containerId} rm -f /tmp/listening`);
        await docker(`exec ${containerId} pkill -f create_server`);
      }
    });
  });

  test('C3 fails for a removed member, which is then replaced', slow, async () => {
    await repaired();
    const leader = await container(true);
    const jupyter = (): Promise<string> => docker(`exec ${leader.containerId} cat /etc/service/jupyter/supervise/pid`);
    const served = await jupyter();
    await withoutDaemons(async ({ containerId, address }) => {
      // Freeze etcd first: a removed member exits, and its container with it.
      await docker(`exec ${containerId} sh -c 'kill -STOP $(pidof etcd)'`);
      const members = await docker(`exec ${leader.containerId} etcdctl member list`);
      const id = members
        .split('\n')
        .find((line) => line.includes(`//${address}:`))
        ?.split(',')[0];
      await docker(`exec ${leader.containerId} etcdctl member remove ${id}`);
      await failsOnly('C3');
    });
    await repaired();
    assert.equal(await jupyter(), served, 'the serving Jupyter was restarted');
  });

  test('C4 fails for a wrong line in one hosts table', slow, async () => {
    await withoutDaemons(async ({ containerId, address }) => {
      await docker(`exec ${containerId} sh -c 'sed "s/^${address} /10.254.254.254 /" /etc/hosts > /tmp/h; cat /tmp/h > /etc/hosts'`);
      const { ids } = await failing();
      // The container with the wrong line cannot find itself by its name either.
      assert.ok(ids.includes('C4') && ids.every((id) => id === 'C4' || id === 'C5'), ids.join());
    });
    await repaired();
  });

  test('services that were manually stopped or started in a container are reconciled', async () => {
    const { containerId } = await follower();
    await docker(`exec ${containerId} sh -c 'sv down sshd; sv up jupyter'`);
    await repaired();
  });

  test('C6 fails for an unmounted share', slow, async () => {
    // The container has neither `umount` nor the capability, so the host enters its mount namespace (MNT_DETACH is 2).
    const unmount = `import ctypes; raise SystemExit(ctypes.CDLL(None).umount2(b"/mnt/regent/share", 2))`;
    // A daemon replaces a container that has lost the share.
    await withoutDaemons(async ({ containerId }) => {
      const pid = (await docker(`inspect -f '{{.State.Pid}}' ${containerId}`)).trim();
      await sh(`nsenter -t ${pid} -m python3 -c '${unmount}'`);
      await failsOnly('C6');
      await docker(`kill ${containerId}`);
    });
    await repaired();
  });

  test('the keys of all logins are renewed while Jupyter answers 50 requests a second, and all conditions hold', async () => {
    const answers: Promise<string>[] = [];
    const asking = setInterval(() => {
      const answer = fetch(`http://127.0.0.1:${port}/api/me?token=${first.token}`, { signal: AbortSignal.timeout(10_000) });
      answers.push(answer.then((each) => each.text().then(() => String(each.status))).catch((error: unknown) => String(error)));
    }, 20);
    const rotated = regent('rotate', '--name', name, '--json', '--quiet');
    // An idle machine rotates them within a second, so keep up the load for at least two.
    await rotated.then(() => until('a hundred requests are sent', () => answers.length >= 100)).finally(() => clearInterval(asking));
    const result = await rotated;
    assert.equal(result.exitCode, 0, result.stderr);
    const outcomes = await Promise.all(answers);
    assert.deepEqual(
      outcomes.filter((outcome) => outcome !== '200'),
      [],
    );
    assert.equal((JSON.parse(result.stdout) as { steps: readonly string[] }).steps.length, 3);
    assert.deepEqual(await failing(), { ids: [], why: '' });
  });

  test('no secret is exposed in plain text, and a planted one is found', async () => {
    const planted = join(cluster.logDir, 'planted');
    writeFileSync(planted, `GET /lab?token=${first.token}\n`);
    assert.deepEqual((await findSecrets(name)).found, [`jupyter-token is in ${planted}`]);
    rmSync(planted);
  });

  test('down changes nothing while another process holds the lock', async () => {
    await withLock(name, 5_000, async () => {
      const { exitCode, stderr } = await regent('down', '--name', name, '--purge');
      assert.equal(exitCode, 1);
      assert.match(stderr, /holds the lock on/);
      assert.ok(await inWorld((world) => passesQuickCheck(world, checkConditions)));
    });
  });

  lossTests({
    name,
    up: () => up(port),
    repaired,
    kill: (containerId) => docker(`kill ${containerId}`),
    inside: (containerId, script) => docker(`exec -u regent ${containerId} sh -c '${script}'`),
    asRoot: (containerId, script) => docker(`exec ${containerId} sh -c '${script}'`),
  });

  test('what users wrote outlives down and up', slow, async () => {
    const { containerId } = await follower();
    await docker(`exec -u regent ${containerId} sh -c 'echo kept > /shared/notebooks/kept.txt'`);
    assert.equal((await regent('down', '--name', name, '--quiet')).exitCode, 0);
    const { nodes } = await up(port);
    assert.equal((await docker(`exec ${nodes[0]?.containerId} cat /shared/notebooks/kept.txt`)).trim(), 'kept');
  });

  test('down --purge leaves nothing', async () => {
    assert.equal((await regent('down', '--name', name, '--purge', '--quiet')).exitCode, 0);
    assert.deepEqual(await leftovers(name), []);
  });
});
