/**
 * The acceptance conditions C1–C9. Each inspects the running cluster and counts its probes.
 *
 * Probes enter the containers through Docker, or `nsenter` with the Mesos containerizer, so that a broken sshd fails only C5.
 */
import { isWithin } from '../../util/ipv4.ts';
import { RegentError, errorMessageOf } from '../../domain/errors.ts';
import { settledLeader } from '../../domain/etcd/leadership.ts';
import { parseHostsTable } from '../../domain/containers/hosts-table.ts';
import { jupyterPort } from '../../domain/jupyter/jupyter-route.ts';
import { nameAt } from '../../domain/containers/naming.ts';
import { shellQuote } from '../../util/shell.ts';
import { probeIsolation } from './isolation-probe.ts';
import { probeJupyter } from './jupyter-probe.ts';
import { withRetries } from './retries.ts';
import { Probes } from './probes.ts';
import { probeStorage } from './storage-probe.ts';
import { conditionTitles, type ConditionId } from './titles.ts';
import { shortId, etcdEndpoints, quickProbe, takeSnapshot, execIn, exitReason, type Snapshot, type ClusterView } from './cluster-view.ts';
import { withTimeout } from '../../util/wait.ts';

export interface ConditionResult {
  readonly id: string;
  readonly title: string;
  readonly ok: boolean;
  readonly probes: number;
  /** One message per failed probe. */
  readonly failed: readonly string[];
  readonly tookMs: number;
}

type Condition = (cluster: ClusterView, snapshot: Snapshot, probes: Probes) => Promise<void>;

const isInPool = (address: string, { pool }: ClusterView): boolean => pool.split(',').some((cidr) => isWithin(address, cidr));

/** The container that etcd's members report as their leader, or `null` if there is none. */
async function leaderOf(cluster: ClusterView, snapshot: Snapshot): Promise<{ taskId: string; address: string } | null> {
  const endpoints = etcdEndpoints(snapshot.containers);
  const leader = settledLeader(await cluster.etcd.statuses(endpoints, 2_000), cluster.size);
  return endpoints.find(({ taskId }) => taskId === leader?.taskId) ?? null;
}

const containers: Condition = async (cluster, { running: containers, tasks }, probes) => {
  const running = tasks.filter(({ state }) => state === 'TASK_RUNNING');
  probes.check(containers.length === cluster.size, `${containers.length} containers run, not ${cluster.size}`);
  probes.check(running.length === cluster.size, `Mesos has ${running.length} running tasks, not ${cluster.size}`);
  for (const { id, taskId } of containers) probes.check(taskId !== null, `container ${shortId(id)} runs for no task that Mesos knows`);
  for (const task of running) {
    const of = containers.filter(({ taskId }) => taskId === task.taskId);
    probes.check(of.length === 1, `task ${task.taskId} runs in ${of.length} containers`);
  }
};

/** A container that has just exited may still be releasing its address. Only an address that outlasts this many polls has leaked. */
const maxLeakPolls = 16;
const leakPollIntervalMs = 500;

/** Lists Calico addresses and endpoints that belong to no running container. Stray containers count as running; C1 reports them. */
async function findLeaks(cluster: ClusterView, initial: readonly (string | null)[]): Promise<readonly string[]> {
  let addresses = initial;
  for (let polls = 1; ; polls += 1) {
    const [endpoints, allocations] = await Promise.all([cluster.endpoints(), cluster.allocations?.() ?? []]);
    // If a write times out but commits, Calico allocates again under the same handle. CNI DEL releases both addresses.
    const alive = new Set(
      endpoints.filter((each) => each.addresses.some((one) => addresses.includes(one))).map((each) => each.containerId),
    );
    const kept = [
      ...allocations
        .filter(({ containerId }) => !alive.has(containerId))
        .map(({ address, containerId }) => ({ address, what: `${address} of ${shortId(containerId)}` })),
      ...endpoints.flatMap((endpoint) =>
        endpoint.addresses.map((address) => ({ address, what: `the endpoint ${shortId(endpoint.containerId)} with ${address}` })),
      ),
    ].filter(({ address }) => isInPool(address, cluster) && !addresses.includes(address));
    if (kept.length === 0 || polls >= maxLeakPolls) return kept.map(({ what }) => what);
    await new Promise((resolve) => setTimeout(resolve, leakPollIntervalMs));
    addresses = (await takeSnapshot(cluster)).running.map(({ address }) => address);
  }
}

const network: Condition = async (cluster, { running, containers, tasks }, probes) => {
  const endpoints = await cluster.endpoints();
  const addresses = containers.map(({ address }) => address);
  for (const { id, taskId, address } of containers) {
    const isValid = address !== null && isInPool(address, cluster);
    probes.check(isValid, `container ${shortId(id)} has ${address ?? 'no address'}, which is outside ${cluster.pool}`);
    if (!isValid) continue;
    probes.check(addresses.filter((other) => other === address).length === 1, `${address} is assigned to more than one container`);
    const holders = endpoints.filter((endpoint) => endpoint.addresses.includes(address));
    probes.check(holders.length === 1, `${address} belongs to ${holders.length} endpoints in Calico's datastore`);
    const reported = tasks.find((task) => task.taskId === taskId)?.address;
    probes.check(reported === address, `Mesos reports ${reported ?? 'no address'} for ${taskId ?? shortId(id)}, which has ${address}`);
  }
  const leaked = await findLeaks(
    cluster,
    running.map(({ address }) => address),
  );
  probes.check(leaked.length === 0, `leaked in Calico's datastore: ${leaked.join(', ')}`);
  // A closed port responds with a reset, which also proves connectivity.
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
      const { stdout, stderr } = await execIn(cluster, id, script, { timeoutMs: 2_500 * others.length + 3_000 });
      for (const other of others)
        probes.check(
          stdout.includes(`${other} reached`),
          `${address} does not reach ${other}: ${lastLine(stdout, other) || stderr.trim()}`,
        );
    }),
  );
};

const etcd: Condition = async (cluster, snapshot, probes) => {
  const endpoints = etcdEndpoints(snapshot.containers);
  const statuses = await cluster.etcd.statuses(endpoints, 2_000);
  for (const { taskId } of endpoints)
    probes.check(
      statuses.some((status) => status.taskId === taskId),
      `etcd in ${taskId} does not answer`,
    );
  const members = await cluster.etcd.members(endpoints);
  probes.check(members.length === cluster.size, `etcd lists ${members.length} members, not ${cluster.size}`);
  for (const member of members) {
    probes.check(!member.isLearner, `member ${member.name || member.id} does not vote`);
    const held = endpoints.some(({ address }) => member.peerUrls.some((url) => url.includes(`//${address}:`)));
    probes.check(held, `member ${member.name || member.id} is in none of the containers`);
  }
  const leaders = new Set(statuses.map(({ leaderId, raftTerm }) => `${leaderId} in term ${raftTerm}`));
  probes.check(
    leaders.size === 1 && settledLeader(statuses, cluster.size) !== null,
    `the members report these leaders: ${[...leaders].join(', ') || 'no leader'}`,
  );
  const clusters = new Set(statuses.map(({ clusterId }) => clusterId ?? 'none'));
  probes.check(clusters.size === 1, `the members belong to different clusters: ${[...clusters].join(', ')}`);
  const round = `${Date.now()}-${Math.random()}`;
  await Promise.all(
    endpoints.map(async (writer) => {
      const others = endpoints.filter((endpoint) => endpoint !== writer);
      const failure = await cluster.etcd
        .putThroughOneGetThroughAll([writer, ...others], `regent-verify/${round}/${writer.taskId}`, round)
        .then(() => null, messageOf);
      probes.check(failure === null, `a write through ${writer.taskId} is not read back from every member: ${failure ?? ''}`);
    }),
  );
};

const names: Condition = async (cluster, snapshot, probes) => {
  const leader = await leaderOf(cluster, snapshot);
  const hostnames = Array.from({ length: cluster.size }, (_, k) => nameAt(cluster.name, k));
  const tables = await Promise.all(
    snapshot.containers.map(async ({ id }) => ({ id, ...(await execIn(cluster, id, 'cat /etc/hosts', quickProbe(cluster))) })),
  );
  const addresses = sorted(snapshot.containers.map(({ address }) => address ?? ''));
  const first = tables.find(({ exitCode }) => exitCode === 0);
  for (const { id, stdout, stderr, exitCode } of tables) {
    // Skip the content checks for a file that could not be read; they would only add misleading failures.
    if (!probes.check(exitCode === 0, `the hosts table of ${shortId(id)} was not read: ${exitReason(exitCode, stderr)}`)) continue;
    const table = parseHostsTable(stdout, cluster.name);
    probes.check(sorted([...table.keys()]) === sorted(hostnames), `${shortId(id)} names ${[...table.keys()].join(', ') || 'no container'}`);
    probes.check(
      sorted([...table.values()]) === addresses,
      `${shortId(id)} has other addresses than the containers: ${[...table.values()].join(', ')}`,
    );
    probes.check(stdout === first?.stdout, `the hosts files of ${shortId(id)} and ${shortId(first?.id ?? '')} differ`);
    probes.check(
      leader !== null && table.get(nameAt(cluster.name, 0)) === leader.address,
      `${nameAt(cluster.name, 0)} is ${table.get(nameAt(cluster.name, 0)) ?? 'missing'} in ${shortId(id)}, ` +
        `but etcd is led by ${leader?.address ?? 'no-address'}`,
    );
  }
};

const loginTimeoutMs = 6_000;
const logIn = 'ssh -o BatchMode=yes -o ConnectTimeout=5 -o ConnectionAttempts=2';

const ssh: Condition = async (cluster, snapshot, probes) => {
  const hostnames = Array.from({ length: cluster.size }, (_, k) => nameAt(cluster.name, k));
  // Each container logs in sequentially, because parallel logins would starve the etcd members of CPU.
  await Promise.all(
    snapshot.containers.map(async ({ id, address }, k) => {
      // Root logins (allowed for root, refused for regent) are tested in a ring: n logins cover every certificate and every sshd.
      const next = snapshot.containers[(k + 1) % snapshot.containers.length]?.address ?? 'no-address';
      // A login that runs one of Regent's own programs does not wait for the share, which C6 checks.
      const logins = hostnames.map((name) => `said=$(${logIn} ${name} /usr/lib/regent/expendable true 2>&1); echo "${name} $?" $said`);
      const asRoot = `said=$(${logIn} root@${next} true 2>&1); echo "root $?" $said`;
      const script = `${logins.join('\n')}\n${asRoot}\necho "checking $(ssh -G ${hostnames[0] ?? ''} | grep -i '^stricthostkeychecking')"`;
      const { exitCode, stdout, stderr } = await execIn(cluster, id, script, {
        timeoutMs: 10_000 + loginTimeoutMs * (hostnames.length + 1),
      });
      for (const name of hostnames) {
        const line = lastLine(stdout, name);
        probes.check(
          line.trim() === `${name} 0`,
          `${shortId(id)} cannot log in to ${name}: ${line.trim() || exitReason(exitCode, stderr)}`,
        );
      }
      probes.check(/stricthostkeychecking (yes|true)/i.test(stdout), `${shortId(id)} does not check host keys strictly`);
      const refusal = lastLine(stdout, 'root');
      probes.check(
        /^root 255 .*Permission denied/.test(refusal),
        refusal.trim() === 'root 0'
          ? `the user regent of ${shortId(id)} logs in as root at ${next}`
          : `${next} does not refuse the user regent of ${shortId(id)} as root: ${refusal.trim() || exitReason(exitCode, stderr)}`,
      );
      const result = await cluster.asRoot(address ?? 'no-address', `${logIn} ${next} id -un`).catch((error: unknown) => messageOf(error));
      const root = typeof result === 'string' ? result : result.stdout.trim() || exitReason(result.exitCode, result.stderr);
      probes.check(root === 'root', `root of ${shortId(id)} cannot log in to ${next} as root: ${root}`);
    }),
  );
};

/** Prints the sockets that listen on Jupyter's port, and fails if it cannot list them (ss(8); in proc(5), state 0A is LISTEN). */
const jupyterListeners = [
  `ss -Hltn 'sport = :${jupyterPort}' 2>/dev/null ||`,
  `{ tcp=$(cat /proc/net/tcp) && printf '%s\\n' "$tcp" "$(cat /proc/net/tcp6 2>/dev/null)" | grep ` +
    `':${jupyterPort.toString(16).toUpperCase()} .* 0A '; [ $? -lt 2 ]; }`,
].join(' ');

const jupyter: Condition = async (cluster, snapshot, probes) => {
  const leader = await leaderOf(cluster, snapshot);
  await Promise.all(
    snapshot.running.map(async ({ id, address }) => {
      const { exitCode, stdout, stderr } = await execIn(cluster, id, jupyterListeners, quickProbe(cluster));
      if (!probes.check(exitCode === 0, `cannot check whether ${shortId(id)} serves Jupyter: ${stderr.trim() || `status ${exitCode}`}`))
        return;
      const serves = stdout.trim() !== '';
      probes.check(
        serves === (address !== null && address === leader?.address),
        serves ? `${shortId(id)} serves Jupyter, but does not lead` : `${shortId(id)} leads, but serves no Jupyter`,
      );
    }),
  );
  await probeJupyter(cluster, snapshot, leader, probes);
};

const outside: Condition = async (cluster, _snapshot, probes) => {
  const response = await cluster.outside
    .ask('/.regent/health', { signal: AbortSignal.timeout(quickProbe(cluster).timeoutMs) })
    .catch(messageOf);
  const outcome = typeof response === 'string' ? response : response.status;
  const isOk = typeof response !== 'string' && response.ok;
  probes.check(isOk, `no answer at ${cluster.outside.url}: ${outcome}`);
  if (!isOk) return;
  const health = (await response.json()) as { state?: string } | null;
  probes.check(health?.state === 'open', `the gateway at ${cluster.outside.url} has no open route`);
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
  C9: probeIsolation,
};
const conditions = (Object.keys(conditionTitles) as ConditionId[]).map((id) => ({ id, title: conditionTitles[id], probe: probesOf[id] }));

/**
 * Checks the conditions in `only` (default: all) concurrently, against one snapshot of the containers. With `only`, etcd requests and root
 * logins are not retried, because `chaos` itself polls until the conditions pass.
 */
export async function checkConditions(view: ClusterView, only?: readonly string[]): Promise<readonly ConditionResult[]> {
  const cluster = only === undefined ? withRetries(view) : view;
  const snapshot = await takeSnapshot(cluster);
  return Promise.all(
    conditions
      .filter(({ id }) => only === undefined || only.includes(id))
      .map(async ({ id, title, probe }) => {
        const startedMs = performance.now();
        const probes = new Probes();
        try {
          if ((await withTimeout(probe(cluster, snapshot, probes), conditionTimeoutMs)) === null)
            probes.check(false, `the probes timed out after ${conditionTimeoutMs / 1000} s`);
        } catch (error) {
          probes.check(false, messageOf(error));
        }
        // A condition must not pass vacuously.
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

/** A fallback for any probe that lacks its own timeout. */
const conditionTimeoutMs = 75_000;

function sorted(items: readonly string[]): string {
  return items.toSorted((a, b) => (a < b ? -1 : 1)).join();
}

function lastLine(text: string, prefix: string): string {
  return text.split('\n').findLast((line) => line.startsWith(`${prefix} `)) ?? '';
}

/** Appends the cause to a library's error message. A `RegentError`'s message is meant to stand alone. */
function messageOf(error: unknown): string {
  const isComplete = error instanceof RegentError || !(error instanceof Error) || error.cause === undefined;
  return isComplete ? errorMessageOf(error) : `${errorMessageOf(error)}: ${errorMessageOf(error.cause)}`;
}
