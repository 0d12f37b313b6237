/**
 * Reconciles a local cluster's routes, which the kernel deletes when a link goes down.
 *
 * The host needs a route to each block of Calico's pool, and to each borrowed address, through the agent that holds it. Each agent needs a
 * default route: the kernel answers proxy ARP for the containers' gateway, 169.254.1.1, only if it has a route to it.
 *
 * No cleanup is needed, because the routes disappear with the bridge and the namespaces.
 */
import { spawn } from 'node:child_process';
import { basename } from 'node:path';
import { createCalicoDatastore } from '../../../adapters/calico/datastore.ts';
import { ipMonitor, monitorChanges } from '../../../util/change-monitor.ts';
import { command, tryCommand } from '../../../util/process.ts';
import type { LocalCluster } from '../description.ts';
import { linkName } from '../settings/settings.ts';
import { tryRead } from '../../../util/files.ts';

/** Interval between checks for deleted routes, which cause no link event. */
const checkIntervalMs = 5_000;
/** Delay before a failed reconciliation is retried. */
const retryDelayMs = 100;

/** Runs until the process exits. @param failed called if the link monitor stops */
export function startRouteReconciler(cluster: LocalCluster, failed: (why: string) => void): void {
  /** The next hop for each block and borrowed address. Undefined until the datastore has been read. */
  let wanted: ReadonlyMap<string, string> | undefined;
  let work = Promise.resolve();
  let isDue = false;
  /** The reason for the last failure, and how many consecutive attempts had it. */
  let failure = { reason: '', looks: 0 };

  /** A link may go down between its check and the route change, so a failure is retried, and logged only if it repeats. */
  const reconcile = async (): Promise<void> => {
    isDue = false;
    const looks = [
      ...cluster.agents.map((_, k) => reconcileDefaultRoute(cluster, k)),
      ...(wanted === undefined ? [] : [reconcileContainerRoutes(cluster, wanted)]),
    ];
    const rejected = (await Promise.allSettled(looks)).find((result) => result.status === 'rejected');
    const reason = rejected === undefined ? '' : String(rejected.reason);
    failure = { reason, looks: reason === failure.reason ? failure.looks + 1 : 1 };
    if (reason === '') return;
    if (failure.looks === 2) process.stderr.write(`${reason}\n`);
    setTimeout(schedule, retryDelayMs);
  };
  /** Changes that arrive during a reconciliation are coalesced into one further run. */
  const schedule = (): void => {
    if (isDue) return;
    isDue = true;
    work = work.then(reconcile);
  };

  createCalicoDatastore(cluster.infraEtcd).watchRoutes((routes) => {
    wanted = new Map(
      routes.flatMap(({ destination, node }) => {
        const agent = cluster.agents.find(({ name }) => name === node);
        return agent === undefined ? [] : [[destination, agent.address] as const];
      }),
    );
    schedule();
  });
  // Monitoring the host's links also covers the agents' ends, because a veth has a carrier only while both ends are up. `--pdeathsig` kills
  // the monitor when this process exits.
  const monitor = spawn('setpriv', ['--pdeathsig', 'KILL', 'ip', '-oneline', 'monitor', 'link'], { stdio: ['ignore', 'pipe', 'inherit'] });
  monitor.stdout.on('data', schedule);
  monitor.on('error', (error) => failed(String(error)));
  monitor.on('close', () => failed('the link monitor exited'));
  // Deleting an address removes its routes without a route notification.
  const mayHaveChanged = monitorChanges([ipMonitor('address', 'route', 'all-nsid')]);
  setInterval(() => {
    if (mayHaveChanged()) schedule();
  }, checkIntervalMs);
  schedule();
}

async function reconcileDefaultRoute({ name, agents, hostAddress, subnet }: LocalCluster, k: number): Promise<void> {
  const { netns = '', address = '' } = agents[k] ?? {};
  const namespace = basename(netns);
  if (!hasCarrier(linkName(name, `a${k + 1}`))) return;
  if ((await command('ip', ['-n', namespace, 'route', 'show', 'default'])) !== '') return;
  // The kernel adds the subnet route when the link comes up, but someone may have deleted that too.
  await command('ip', ['-n', namespace, 'route', 'replace', subnet, 'dev', 'eth0', 'proto', 'kernel', 'scope', 'link', 'src', address]);
  await command('ip', ['-n', namespace, 'route', 'replace', 'default', 'via', hostAddress]);
  process.stdout.write(`default via ${hostAddress} in ${namespace}\n`);
}

async function reconcileContainerRoutes({ bridge }: LocalCluster, gateways: ReadonlyMap<string, string>): Promise<void> {
  if (!hasCarrier(bridge)) return;
  const shown = JSON.parse((await command('ip', ['-j', 'route', 'show', 'dev', bridge])) || '[]') as { dst: string; gateway?: string }[];
  const existing = new Map(shown.flatMap(({ dst, gateway }) => (gateway === undefined ? [] : [[dst, gateway] as const])));
  for (const [destination, address] of gateways) {
    if (existing.get(destination) === address) continue;
    await command('ip', ['route', 'replace', destination, 'via', address, 'dev', bridge]);
    process.stdout.write(`${destination} via ${address}\n`);
  }
  for (const destination of existing.keys())
    if (!gateways.has(destination)) await tryCommand('ip', ['route', 'delete', destination, 'dev', bridge]);
}

/** A route cannot be added over a link without a carrier. The carrier's return triggers another reconciliation. */
function hasCarrier(link: string): boolean {
  // Reading `carrier` fails while the link is down.
  return tryRead(`/sys/class/net/${link}/carrier`)?.trim() === '1';
}
