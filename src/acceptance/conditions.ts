/** The acceptance conditions C1–C9, each a program that looks at the world and counts its probes. */
import { isWithin } from '../ipv4.ts';
import { RegentError, wordsOf } from '../domain/errors.ts';
import { settledLeader } from '../domain/leadership.ts';
import { parseHostsTable } from '../domain/hosts-table.ts';
import { jupyterPort } from '../domain/exposure.ts';
import { nameAt } from '../domain/naming.ts';
import { probeClosed } from './closed-probe.ts';
import { probeJupyter } from './jupyter-probe.ts';
import { patient } from './patience.ts';
import { Probes } from './probes.ts';
import { probeStorage } from './storage-probe.ts';
import { conditionTitles, type ConditionId } from './titles.ts';
import { look, inside, shellQuote, whyNot, type Sight, type ObservedWorld } from './world.ts';

export interface ConditionResult {
  readonly id: string;
  readonly title: string;
  readonly ok: boolean;
  readonly probes: number;
  /** What did not hold, a sentence each. */
  readonly failed: readonly string[];
  readonly tookMs: number;
}

type Condition = (world: ObservedWorld, sight: Sight, probes: Probes) => Promise<void>;

const isInPool = (address: string, { pool }: ObservedWorld): boolean => pool.split(',').some((cidr) => isWithin(address, cidr));
const short = (id: string): string => id.slice(0, 12);

/** The leader that the members themselves name, as a container; `null` while there is none. */
async function leaderOf(world: ObservedWorld, sight: Sight): Promise<{ taskId: string; address: string } | null> {
  const endpoints = endpointsOf(sight);
  const leader = settledLeader(await world.etcd.statuses(endpoints, 2_000), world.size);
  return endpoints.find(({ taskId }) => taskId === leader?.taskId) ?? null;
}

function endpointsOf(sight: Sight): { taskId: string; address: string }[] {
  return sight.containers.flatMap(({ id, taskId, address }) => (address === null ? [] : [{ taskId: taskId ?? short(id), address }]));
}

const containers: Condition = async (world, { running: containers, tasks }, probes) => {
  const running = tasks.filter(({ state }) => state === 'TASK_RUNNING');
  probes.check(containers.length === world.size, `${containers.length} containers run, not ${world.size}`);
  probes.check(running.length === world.size, `Mesos has ${running.length} running tasks, not ${world.size}`);
  for (const { id, taskId } of containers) probes.check(taskId !== null, `container ${short(id)} runs for no task that Mesos knows`);
  for (const task of running) {
    const of = containers.filter(({ taskId }) => taskId === task.taskId);
    probes.check(of.length === 1, `task ${task.taskId} runs in ${of.length} containers`);
  }
};

/** What a container left that ended just now is on its way to be given back; what stays for so many looks is not. */
const leakLooks = 16;
const leakLookEveryMs = 500;

/** Addresses and endpoints that none of what runs has. A container that runs without being the cluster's is another condition's. */
async function leakedIn(world: ObservedWorld, seen: readonly (string | null)[]): Promise<readonly string[]> {
  let addresses = seen;
  for (let looks = 1; ; looks += 1) {
    const [endpoints, allocations] = await Promise.all([world.endpoints(), world.allocations?.() ?? []]);
    // If a write times out but commits, Calico allocates again under the same handle. CNI DEL releases both addresses.
    const alive = new Set(
      endpoints.filter((each) => each.addresses.some((one) => addresses.includes(one))).map((each) => each.containerId),
    );
    const kept = [
      ...allocations
        .filter(({ containerId }) => !alive.has(containerId))
        .map(({ address, containerId }) => ({ address, what: `${address} of ${short(containerId)}` })),
      ...endpoints.flatMap((endpoint) =>
        endpoint.addresses.map((address) => ({ address, what: `the endpoint ${short(endpoint.containerId)} with ${address}` })),
      ),
    ].filter(({ address }) => isInPool(address, world) && !addresses.includes(address));
    if (kept.length === 0 || looks >= leakLooks) return kept.map(({ what }) => what);
    await new Promise((resolve) => setTimeout(resolve, leakLookEveryMs));
    addresses = (await look(world)).running.map(({ address }) => address);
  }
}

const network: Condition = async (world, { running, containers, tasks }, probes) => {
  const endpoints = await world.endpoints();
  const addresses = containers.map(({ address }) => address);
  for (const { id, taskId, address } of containers) {
    if (
      !probes.check(
        address !== null && isInPool(address, world),
        `container ${short(id)} has ${address ?? 'no address'}, which is outside ${world.pool}`,
      )
    )
      continue;
    probes.check(addresses.filter((other) => other === address).length === 1, `${address} is assigned to more than one container`);
    const holders = endpoints.filter((endpoint) => endpoint.addresses.includes(address ?? ''));
    probes.check(holders.length === 1, `${address} belongs to ${holders.length} endpoints in Calico's datastore`);
    const told = tasks.find((task) => task.taskId === taskId)?.address;
    probes.check(told === address, `Mesos reports ${told ?? 'no address'} for ${taskId ?? short(id)}, which has ${address}`);
  }
  const leaked = await leakedIn(
    world,
    running.map(({ address }) => address),
  );
  probes.check(leaked.length === 0, `leaked in Calico's datastore: ${leaked.join(', ')}`);
  // A closed port answers with a reset: reached is reached, whatever listens.
  const reach = `import socket,sys
for a in sys.argv[1:]:
    s=socket.socket(); s.settimeout(2)
    try: s.connect((a,9)); print(a,'reached')
    except ConnectionRefusedError: print(a,'reached')
    except OSError as e: print(a,e)
    s.close()`;
  await Promise.all(
    containers.map(async ({ id, address }) => {
      const others = addresses.filter((other): other is string => other !== null && other !== address);
      if (address === null || others.length === 0) return;
      const script = `python3 -c ${shellQuote(reach)} ${others.join(' ')}`;
      const { stdout, stderr } = await inside(world, id, script, { timeoutMs: 2_500 * others.length + 3_000 });
      for (const other of others)
        probes.check(
          stdout.includes(`${other} reached`),
          `${address} does not reach ${other}: ${lastLine(stdout, other) || stderr.trim()}`,
        );
    }),
  );
};

const etcd: Condition = async (world, sight, probes) => {
  const endpoints = endpointsOf(sight);
  const statuses = await world.etcd.statuses(endpoints, 2_000);
  for (const { taskId } of endpoints)
    probes.check(
      statuses.some((status) => status.taskId === taskId),
      `etcd in ${taskId} does not answer`,
    );
  const members = await world.etcd.members(endpoints);
  probes.check(members.length === world.size, `etcd lists ${members.length} members, not ${world.size}`);
  for (const member of members) {
    probes.check(!member.isLearner, `member ${member.name || member.id} does not vote`);
    const held = endpoints.some(({ address }) => member.peerUrls.some((url) => url.includes(`//${address}:`)));
    probes.check(held, `member ${member.name || member.id} is in none of the containers`);
  }
  const leaders = new Set(statuses.map(({ leaderId, raftTerm }) => `${leaderId} in term ${raftTerm}`));
  probes.check(
    leaders.size === 1 && settledLeader(statuses, world.size) !== null,
    `the members report these leaders: ${[...leaders].join(', ') || 'no leader'}`,
  );
  const clusters = new Set(statuses.map(({ clusterId }) => clusterId ?? 'none'));
  probes.check(clusters.size === 1, `the members belong to different clusters: ${[...clusters].join(', ')}`);
  const round = `${Date.now()}-${Math.random()}`;
  await Promise.all(
    endpoints.map(async (writer) => {
      const others = endpoints.filter((endpoint) => endpoint !== writer);
      const doubt = await world.etcd
        .putThroughOneGetThroughAll([writer, ...others], `regent-verify/${round}/${writer.taskId}`, round)
        .then(() => null, messageOf);
      probes.check(doubt === null, `a write through ${writer.taskId} is not read back from every member: ${doubt ?? ''}`);
    }),
  );
};

const names: Condition = async (world, sight, probes) => {
  const leader = await leaderOf(world, sight);
  const wanted = Array.from({ length: world.size }, (_, k) => nameAt(world.name, k));
  const tables = await Promise.all(
    sight.containers.map(async ({ id }) => ({ id, ...(await inside(world, id, 'cat /etc/hosts', { timeoutMs: 4_000 })) })),
  );
  const addresses = sorted(sight.containers.map(({ address }) => address ?? ''));
  const first = tables.find(({ exitCode }) => exitCode === 0);
  for (const { id, stdout, stderr, exitCode } of tables) {
    // A table that was not read, by a container that is slow or away, names nothing wrong.
    if (!probes.check(exitCode === 0, `the hosts table of ${short(id)} was not read: ${whyNot(exitCode, stderr)}`)) continue;
    const table = parseHostsTable(stdout, world.name);
    probes.check(sorted([...table.keys()]) === sorted(wanted), `${short(id)} names ${[...table.keys()].join(', ') || 'no container'}`);
    probes.check(
      sorted([...table.values()]) === addresses,
      `${short(id)} has other addresses than the containers: ${[...table.values()].join(', ')}`,
    );
    probes.check(stdout === first?.stdout, `the hosts files of ${short(id)} and ${short(first?.id ?? '')} differ`);
    probes.check(
      leader !== null && table.get(nameAt(world.name, 0)) === leader.address,
      `${nameAt(world.name, 0)} is ${table.get(nameAt(world.name, 0)) ?? 'missing'} in ${short(id)}, ` +
        `but etcd is led by ${leader?.address ?? 'no-address'}`,
    );
  }
};

/** What one login may take. */
const loginMs = 6_000;
const logIn = 'ssh -o BatchMode=yes -o ConnectTimeout=5 -o ConnectionAttempts=2';

const ssh: Condition = async (world, sight, probes) => {
  const wanted = Array.from({ length: world.size }, (_, k) => nameAt(world.name, k));
  // One login at a time in each container: all at once would take the CPUs from the etcd members that they are to prove.
  await Promise.all(
    sight.containers.map(async ({ id, address }, k) => {
      // By what root may do, and regent may not, each certificate and each sshd is tried once, in a ring: n logins instead of n×n.
      const next = sight.containers[(k + 1) % sight.containers.length]?.address ?? 'no-address';
      // A login that runs one of Regent's own programs does not wait for the share, which C6 checks.
      const logins = wanted.map((name) => `said=$(${logIn} ${name} /usr/lib/regent/expendable true 2>&1); echo "${name} $?" $said`);
      const asRoot = `said=$(${logIn} root@${next} true 2>&1); echo "root $?" $said`;
      const script = `${logins.join('\n')}\n${asRoot}\necho "checking $(ssh -G ${wanted[0] ?? ''} | grep -i '^stricthostkeychecking')"`;
      const { exitCode, stdout, stderr } = await inside(world, id, script, {
        timeoutMs: 10_000 + loginMs * (wanted.length + 1),
      });
      for (const name of wanted) {
        const line = lastLine(stdout, name);
        probes.check(line.trim() === `${name} 0`, `${short(id)} cannot log in to ${name}: ${line.trim() || whyNot(exitCode, stderr)}`);
      }
      probes.check(/stricthostkeychecking (yes|true)/i.test(stdout), `${short(id)} does not check host keys strictly`);
      const refusal = lastLine(stdout, 'root');
      probes.check(
        /^root 255 .*Permission denied/.test(refusal),
        refusal.trim() === 'root 0'
          ? `the user regent of ${short(id)} logs in as root at ${next}`
          : `${next} does not refuse the user regent of ${short(id)} as root: ${refusal.trim() || whyNot(exitCode, stderr)}`,
      );
      const said = await world.asRoot(address ?? 'no-address', `${logIn} ${next} id -un`).catch((error: unknown) => messageOf(error));
      const root = typeof said === 'string' ? said : said.stdout.trim() || whyNot(said.exitCode, said.stderr);
      probes.check(root === 'root', `root of ${short(id)} cannot log in to ${next} as root: ${root}`);
    }),
  );
};

/** Prints the sockets that listen at Jupyter's port, or nothing; fails where that cannot be told (ss(8), proc(5): state 0A is LISTEN). */
const jupyterListeners = [
  `ss -Hltn 'sport = :${jupyterPort}' 2>/dev/null ||`,
  `{ tcp=$(cat /proc/net/tcp) && printf '%s\\n' "$tcp" "$(cat /proc/net/tcp6 2>/dev/null)" | grep ` +
    `':${jupyterPort.toString(16).toUpperCase()} .* 0A '; [ $? -lt 2 ]; }`,
].join(' ');

const jupyter: Condition = async (world, sight, probes) => {
  const leader = await leaderOf(world, sight);
  await Promise.all(
    sight.running.map(async ({ id, address }) => {
      const { exitCode, stdout, stderr } = await inside(world, id, jupyterListeners, { timeoutMs: 4_000 });
      if (!probes.check(exitCode === 0, `cannot check whether ${short(id)} serves Jupyter: ${stderr.trim() || `status ${exitCode}`}`))
        return;
      const serves = stdout.trim() !== '';
      probes.check(
        serves === (address !== null && address === leader?.address),
        serves ? `${short(id)} serves Jupyter, but does not lead` : `${short(id)} leads, but serves no Jupyter`,
      );
    }),
  );
  await probeJupyter(world, sight, leader, probes);
};

const outside: Condition = async (world, _sight, probes) => {
  const answer = await world.outside.ask('/.regent/health', { signal: AbortSignal.timeout(4_000) }).catch(messageOf);
  if (
    !probes.check(
      typeof answer !== 'string' && answer.ok,
      `no answer at ${world.outside.url}: ${typeof answer === 'string' ? answer : answer.status}`,
    )
  )
    return;
  const health = typeof answer === 'string' ? null : ((await answer.json()) as { name?: string; state?: string });
  probes.check(health?.state === 'open', `the gateway at ${world.outside.url} has no open route`);
};

const probesOf: Readonly<Record<ConditionId, Condition>> = {
  C1: containers,
  C2: network,
  C3: etcd,
  C4: names,
  C5: ssh,
  C6: probeStorage,
  C7: jupyter,
  C8: outside,
  C9: probeClosed,
};
const conditions = (Object.keys(conditionTitles) as ConditionId[]).map((id) => ({ id, title: conditionTitles[id], probe: probesOf[id] }));

/** How long a member of etcd may be silent where everything is probed at the same time: that takes all CPUs of a small machine. */
const patienceMs = 8_000;

/**
 * Probes the conditions, all where none is named, at the same time, on one look at the containers. `chaos` asks for named ones until they
 * hold, so their first answer is taken for the truth.
 */
export async function verifyWorld(seen: ObservedWorld, only?: readonly string[]): Promise<readonly ConditionResult[]> {
  const world = only === undefined ? patient(seen, patienceMs) : seen;
  const sight = await look(world);
  return Promise.all(
    conditions
      .filter(({ id }) => only === undefined || only.includes(id))
      .map(async ({ id, title, probe }) => {
        const startedMs = performance.now();
        const probes = new Probes();
        try {
          await within(probe(world, sight, probes), conditionWithinMs);
        } catch (error) {
          probes.check(false, messageOf(error));
        }
        // A condition without a single probe does not hold.
        if (probes.count === 0) probes.failed.push('there was nothing to probe');
        return {
          id,
          title,
          ok: probes.failed.length === 0,
          probes: probes.count,
          failed: probes.failed,
          tookMs: Math.round(performance.now() - startedMs),
        };
      }),
  );
}

/** Every probe has its own deadline; this one ends a probe that has none. */
const conditionWithinMs = 75_000;

function within(work: Promise<void>, ms: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`the probes timed out after ${ms / 1000} s`)), ms);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

function sorted(items: readonly string[]): string {
  return items.toSorted((a, b) => (a < b ? -1 : 1)).join();
}

function lastLine(text: string, beginning: string): string {
  return (
    text
      .split('\n')
      .filter((line) => line.startsWith(`${beginning} `))
      .at(-1) ?? ''
  );
}

/** An adapter has put the cause into its own words; a library says it apart. */
function messageOf(error: unknown): string {
  const isWorded = error instanceof RegentError || !(error instanceof Error) || error.cause === undefined;
  return isWorded ? wordsOf(error) : `${wordsOf(error)}: ${wordsOf(error.cause)}`;
}
