/** The main job on the real thing: up, every fault, every condition broken by hand, the daemon killed, down, nothing left. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { faultNames } from '../../src/domain/fault-names.ts';
import { faults } from '../../src/verify/chaos/faults.ts';
import { verifyWorld } from '../../src/verify/conditions.ts';
import { holds, isQuicklyWhole } from '../../src/verify/quickly-whole.ts';
import type { World } from '../../src/verify/world.ts';
import { openRigWorld } from '../../src/targets/local/chaos/world.ts';
import { openRounds, type Rounds } from '../../src/targets/local/chaos/rounds.ts';
import { readStatusOf } from '../../src/targets/local/access/until-status.ts';
import { readRig, type RigDescription } from '../../src/targets/local/description.ts';
import { leftovers } from '../../src/targets/local/down.ts';
import { withLock } from '../../src/util/lock.ts';
import { daemonServices, servicePid } from '../../src/targets/local/services.ts';
import { isFullRun, slowTest } from '../extent.ts';
import { until } from '../patience.ts';
import { loseEverything } from './losses.ts';
import { findSecrets } from './find-secrets.ts';

const root = join(import.meta.dirname, '../..');
const name = `t${process.pid.toString(36)}`;

interface Ran {
  readonly status: number;
  readonly out: string;
  readonly err: string;
}

const regent = (...args: string[]): Promise<Ran> => regentWith({}, ...args);

function regentWith(env: Readonly<Record<string, string>>, ...args: string[]): Promise<Ran> {
  return new Promise((resolve) => {
    // Many a root has a umask that lets no other user in; modes are set, never inherited.
    const child = spawn('sh', ['-c', 'umask 077; exec "$@"', 'sh', process.execPath, join(root, 'src/cli/main.ts'), ...args], {
      cwd: root,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...env },
    });
    let out = '';
    let err = '';
    child.stdout.on('data', (chunk) => (out += String(chunk)));
    child.stderr.on('data', (chunk) => (err += String(chunk)));
    child.on('close', (status) => resolve({ status: status ?? -1, out, err }));
  });
}

function sh(script: string): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile('sh', ['-c', script], (error, stdout, stderr) =>
      error === null ? resolve(stdout) : reject(new Error(`${script}: ${stderr || error.message}`)),
    );
  });
}

function freePort(): Promise<number> {
  return new Promise((resolve) => {
    const server = createServer().listen(0, '127.0.0.1', () => {
      const { port } = server.address() as { port: number };
      server.close(() => resolve(port));
    });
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

interface VerifyAnswer {
  readonly ok: boolean;
  readonly conditions: readonly {
    readonly id: string;
    readonly ok: boolean;
    readonly probes: number;
    readonly failed: readonly string[];
  }[];
}

/** The smallest pool that there is: addresses that are not given back are soon missed. */
const pool = '10.251.8.0/26';

async function up(port: number): Promise<UpAnswer> {
  // A spare for whatever can have one: the faults of them are tried, too.
  const options = `--name ${name} --pool ${pool} --listen 0.0.0.0:${port} --insecure --standbys 1 --masters 3 --json --quiet`;
  const ran = await regent('up', ...options.split(' '));
  assert.equal(ran.status, 0, ran.err);
  return JSON.parse(ran.out) as UpAnswer;
}

/** What `./regent verify` tells, without a process of its own each time. */
async function inWorld<T>(look: (world: World) => Promise<T>): Promise<T> {
  const world = await openRigWorld(name);
  try {
    return await look(world);
  } finally {
    await world.close();
  }
}

async function failing(): Promise<{ ids: string[]; why: string }> {
  const failed = (await inWorld((world) => verifyWorld(world))).filter(({ ok }) => !ok);
  return { ids: failed.map(({ id }) => id), why: failed.flatMap((condition) => condition.failed).join('; ') };
}

/** Whole again: what a break set going has been mended. */
async function mended(): Promise<void> {
  let last = 'it was never quickly whole';
  const isWhole = async (): Promise<boolean> => {
    if (!(await inWorld((world) => isQuicklyWhole(world, verifyWorld)).catch(() => false))) return false;
    const { ids, why } = await failing();
    last = `${ids.join()}: ${why}`;
    return ids.length === 0;
  };
  await until('all conditions hold', isWhole, 60_000, 200).catch((error: unknown) => assert.fail(`${String(error)}: ${last}`));
}

describe('a cluster on the rig', { concurrency: 1 }, () => {
  let port = 0;
  let first: UpAnswer;
  let rig: RigDescription;
  const docker = (args: string): Promise<string> => sh(`docker -H ${rig.dockerHost} ${args}`);

  before(async () => {
    port = await freePort();
    first = await up(port);
    rig = readRig(name) ?? assert.fail('there is no rig');
  });
  after(async () => {
    await regent('down', '--name', name, '--purge', '--quiet');
  });

  /** The daemon would mend what is broken, before it is looked at or while it is. */
  const whileNoDaemonLives = async <T>(look: () => Promise<T>): Promise<T> => {
    const daemons = daemonServices(join(rig.runDir, 'service')).map((daemon) => join(rig.runDir, 'service', daemon));
    await sh(`sv -w 10 down ${daemons.join(' ')}`);
    try {
      return await look();
    } finally {
      await sh(`sv up ${daemons.join(' ')}`);
    }
  };

  const container = async (isLeader: boolean): Promise<{ containerId: string; address: string; agent: string }> => {
    const role = isLeader ? 'leader' : 'follower';
    return until(`a ${role} is told`, async () => {
      // A daemon that has just started answers in a moment.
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
    const { conditions, ok } = JSON.parse((await regent('verify', '--name', name, '--json')).out) as VerifyAnswer;
    assert.ok(ok, JSON.stringify(conditions.flatMap(({ failed }) => failed)));
    assert.deepEqual(
      conditions.map(({ id }) => id),
      ['C1', 'C2', 'C3', 'C4', 'C5', 'C6', 'C7', 'C8', 'C9'],
    );
    for (const { id, probes } of conditions) assert.ok(probes > 0, id);
  });

  test('up again says what runs and changes nothing', async () => {
    assert.deepEqual((await up(port)).nodes, first.nodes);
  });

  test('up with other settings is refused with what to use instead', async () => {
    const ran = await regent('up', '--name', name, '--nodes', '5');
    assert.equal(ran.status, 2);
    assert.match(ran.err, /--nodes.*runs with 3/);
    const fromEnvironment = await regentWith({ REGENT_NODES: '5' }, 'up', '--name', name);
    assert.equal(fromEnvironment.status, 2);
    assert.match(fromEnvironment.err, /REGENT_NODES.*runs with 3/);
  });

  test('Jupyter is reached from a namespace outside the cluster', async () => {
    const namespace = `${name}-outside`;
    await sh(
      `ip netns add ${namespace} && ip link add ${name}o type veth peer name eth0 netns ${namespace} && ip addr add ` +
        `10.251.7.1/30 dev ${name}o && ip link set ${name}o up && ip -n ${namespace} addr add 10.251.7.2/30 dev eth0 && ip -n ` +
        `${namespace} link set eth0 up`,
    );
    try {
      const answer = await sh(`ip netns exec ${namespace} curl -fsS -m 10 'http://10.251.7.1:${port}/api/me?token=${first.token}'`);
      assert.match(answer, /"identity"/);
    } finally {
      await sh(`ip netns delete ${namespace}; ip link delete ${name}o 2>/dev/null || true`);
    }
  });

  /** After a lost host, the cluster is healthy only minutes later, when Mesos has given the host up. */
  const leftOut = new Set<string>(['lose-agent']);
  const inDefaultRun = new Set<string>(['kill-leader', 'freeze-daemon', 'kill-agent', 'kill-master', 'kill-zookeeper', 'partition']);
  describe('each fault', { concurrency: 1 }, () => {
    let rounds: Rounds;
    before(async () => {
      rounds = await openRounds(name, 1, () => undefined);
    });
    after(() => rounds.close());

    for (const fault of faultNames.filter((each) => (isFullRun ? !leftOut.has(each) : inDefaultRun.has(each)))) {
      test(`${fault} is mended`, async (t) => {
        const round = await rounds.next(fault);
        t.diagnostic(`${round.did}: silent ${round.serviceGapMs} ms, whole after ${round.repairedMs} ms`);
        assert.deepEqual(round.failed, []);
        assert.equal(typeof round.closedAfterElectionMs === 'number', faults[fault].changesLeader);
      });
    }
  });

  /** Each part with the conditions that need it; the next test looks at all of them. */
  const parts = {
    dockerd: ['C1', 'C3'],
    'infra-etcd': ['C2', 'C8'],
    'glusterd-agent1': ['C6'],
    'bricks-agent1': ['C6'],
    'share-agent1': ['C6'],
    'felix-agent1': ['C2', 'C9'],
    gateway: ['C8'],
  };
  for (const [part, conditions] of Object.entries(parts)) {
    test(`${part} that is killed comes back, and what needs it holds`, async () => {
      const pid = servicePid(join(rig.runDir, 'service'), part) ?? assert.fail(`${part} does not run`);
      process.kill(pid, 'SIGKILL');
      await until(`${part} runs again`, () => ![null, pid].includes(servicePid(join(rig.runDir, 'service'), part)), 10_000);
      const isThere = (): Promise<boolean> => inWorld(async (world) => holds(await verifyWorld(world, conditions))).catch(() => false);
      await until(`${conditions.join()} hold`, isThere, 60_000, 200);
    });
  }

  slowTest('an agent whose link was down for a while is as good as before', async () => {
    const { agent } = await follower();
    const netns = rig.agents.find((candidate) => candidate.name === agent)?.netns ?? '';
    await sh(`nsenter --net=${netns} ip link set eth0 down`);
    await delay(8_000);
    await sh(`nsenter --net=${netns} ip link set eth0 up`);
    await mended();
  });

  test('C1 fails for a container that was not launched through Mesos', async () => {
    const id = await docker(`run -d --network none --entrypoint sleep ${rig.image} 300`);
    assert.deepEqual((await failing()).ids, ['C1']);
    await docker(`rm -f ${id}`);
  });

  test('C2 fails for a blocked address', async () => {
    const { address, agent } = await follower();
    const netns = rig.agents.find((candidate) => candidate.name === agent)?.netns ?? '';
    const nft = (rules: string): Promise<string> => sh(`printf '${rules.replaceAll('\n', '\\n')}\\n' | nsenter --net=${netns} nft -f -`);
    await nft(`table inet blocked {\nchain forward {\ntype filter hook forward priority -300\nip daddr ${address} tcp dport 9 drop\n}\n}`);
    const { ids } = await failing();
    await nft('delete table inet blocked');
    assert.deepEqual(ids, ['C2']);
  });

  slowTest('C3 fails for a removed member, which is then replaced', async () => {
    const { containerId, address } = await follower();
    const leader = await container(true);
    const jupyter = (): Promise<string> => docker(`exec ${leader.containerId} cat /etc/service/jupyter/supervise/pid`);
    const served = await jupyter();
    await whileNoDaemonLives(async () => {
      // Stopped: its etcd would end at once and take its container with it.
      await docker(`exec ${containerId} sh -c 'kill -STOP $(pidof etcd)'`);
      const members = await docker(`exec ${leader.containerId} etcdctl member list`);
      const id = members
        .split('\n')
        .find((line) => line.includes(`//${address}:`))
        ?.split(',')[0];
      await docker(`exec ${leader.containerId} etcdctl member remove ${id}`);
      assert.deepEqual((await failing()).ids, ['C3']);
    });
    await mended();
    assert.equal(await jupyter(), served, 'the exposed Jupyter was ended');
  });

  slowTest('C4 fails for a wrong line in one hosts table', async () => {
    const { containerId, address } = await follower();
    await whileNoDaemonLives(async () => {
      await docker(`exec ${containerId} sh -c 'sed "s/^${address} /10.254.254.254 /" /etc/hosts > /tmp/h; cat /tmp/h > /etc/hosts'`);
      const { ids } = await failing();
      // The container with the wrong line cannot find itself by its name either.
      assert.ok(ids.includes('C4') && ids.every((id) => id === 'C4' || id === 'C5'), ids.join());
    });
    await mended();
  });

  test('C5 fails for a stopped sshd', async () => {
    const { containerId } = await follower();
    await whileNoDaemonLives(async () => {
      await docker(`exec ${containerId} sv down sshd`);
      assert.deepEqual((await failing()).ids, ['C5']);
      await docker(`exec ${containerId} sv up sshd`);
    });
  });

  test('services that other hands stopped or started in a container are put right', async () => {
    const { containerId } = await follower();
    await docker(`exec ${containerId} sh -c 'sv down sshd; sv up jupyter'`);
    await mended();
  });

  slowTest('C6 fails for an unmounted share', async () => {
    const { containerId } = await follower();
    const pid = (await docker(`inspect -f '{{.State.Pid}}' ${containerId}`)).trim();
    // The container has no `umount`, and may not: the machine does it from inside its mount namespace (MNT_DETACH is 2).
    const unmount = `import ctypes; raise SystemExit(ctypes.CDLL(None).umount2(b"/mnt/regent/share", 2))`;
    // A daemon replaces a container that has lost the share.
    await whileNoDaemonLives(async () => {
      await sh(`nsenter -t ${pid} -m python3 -c '${unmount}'`);
      assert.deepEqual((await failing()).ids, ['C6']);
      await docker(`kill ${containerId}`);
    });
    await mended();
  });

  test('C7 fails for a second Jupyter', async () => {
    const { containerId } = await follower();
    await docker(`exec -d ${containerId} python3 -c 'import socket,time; s=socket.create_server(("",8888)); time.sleep(120)'`);
    let ids: readonly string[] = [];
    await until('it is seen', async () => (ids = (await failing()).ids).length > 0);
    await docker(`exec ${containerId} pkill -f create_server`);
    assert.deepEqual(ids, ['C7']);
    await mended();
  });

  test('the keys of all logins are renewed while Jupyter answers 50 requests a second, and all conditions hold', async () => {
    const answers: Promise<string>[] = [];
    const asking = setInterval(() => {
      const answer = fetch(`http://127.0.0.1:${port}/api/me?token=${first.token}`, { signal: AbortSignal.timeout(10_000) });
      answers.push(answer.then((each) => each.text().then(() => String(each.status))).catch((error: unknown) => String(error)));
    }, 20);
    const rotated = regent('rotate', '--name', name, '--json', '--quiet');
    // A quiet machine has renewed them within a second: what comes after that counts, too.
    await rotated.then(() => until('a hundred are asked', () => answers.length >= 100)).finally(() => clearInterval(asking));
    const ran = await rotated;
    assert.equal(ran.status, 0, ran.err);
    const outcomes = await Promise.all(answers);
    assert.deepEqual(
      outcomes.filter((outcome) => outcome !== '200'),
      [],
    );
    assert.equal((JSON.parse(ran.out) as { steps: readonly string[] }).steps.length, 3);
    assert.deepEqual(await failing(), { ids: [], why: '' });
  });

  test('no secret stands in clear where others look, and one that does is found', async () => {
    const planted = join(rig.logDir, 'planted');
    writeFileSync(planted, `GET /lab?token=${first.token}\n`);
    assert.deepEqual((await findSecrets(name)).found, [`jupyter-token is in ${planted}`]);
    rmSync(planted);
  });

  test('down touches nothing while another process is at work on the rig', async () => {
    await withLock(name, 5_000, async () => {
      const { status, err } = await regent('down', '--name', name, '--purge');
      assert.equal(status, 1);
      assert.match(err, /holds the lock on/);
      assert.deepEqual((await failing()).ids, []);
    });
  });

  loseEverything({
    name,
    up: () => up(port),
    mended,
    kill: (containerId) => docker(`kill ${containerId}`),
    inside: (containerId, script) => docker(`exec -u regent ${containerId} sh -c '${script}'`),
    asRoot: (containerId, script) => docker(`exec ${containerId} sh -c '${script}'`),
  });

  slowTest('what users wrote outlives down and up', async () => {
    const { containerId } = await follower();
    await docker(`exec -u regent ${containerId} sh -c 'echo kept > /shared/notebooks/kept.txt'`);
    assert.equal((await regent('down', '--name', name, '--quiet')).status, 0);
    const { nodes } = await up(port);
    assert.equal((await docker(`exec ${nodes[0]?.containerId} cat /shared/notebooks/kept.txt`)).trim(), 'kept');
  });

  test('down --purge leaves nothing', async () => {
    assert.equal((await regent('down', '--name', name, '--purge', '--quiet')).status, 0);
    assert.deepEqual(await leftovers(name), []);
  });
});
