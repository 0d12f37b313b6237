/**
 * Reconciles the agent's network namespace with a snapshot: ruleset, routes, interfaces, then the status files. Every step is idempotent
 * and changes only what differs.
 */
import { command } from './command.ts';
import { activeEndpoints, compileRuleset, replacement, tableName } from './compile-ruleset.ts';
import type { Config } from './config.ts';
import { formatAddress } from './ipv4.ts';
import { configureWorkloadLink, readLinks, readSysctl, writeSysctl, type Link } from './links.ts';
import type { Log } from './log.ts';
import type { Snapshot } from './model.ts';
import { desiredRoutes, parseRoutes, routeCommands, type Route } from './routes.ts';
import { writeStatusFiles } from './status-files.ts';

/** How long an unknown route on a new interface is kept, so that its endpoint can appear (Felix: route clean-up grace period). */
const graceMs = 10_000;

export interface Dataplane {
  /**
   * @param isFull also repairs drift, such as a ruleset or route that another program changed
   * @returns the delay in milliseconds after which to call again even without a change, if that is needed
   * @throws {Error} if programming failed; the caller should retry
   */
  apply(snapshot: Snapshot, isFull: boolean): Promise<number | undefined>;
  /** Invalidates the cached interfaces, so that the next `apply` reads them again. */
  forgetLinks(): void;
}

export function createDataplane(node: string, config: Config, log: Log): Dataplane {
  let ruleset: { readonly text: string; readonly listing: string } | undefined;
  let links: readonly Link[] = [];
  let areLinksStale = true;
  let isForwarding = false;
  let programmed: ReadonlyMap<string, Route> = new Map();
  let addresses: ReadonlyMap<string, string> = new Map();
  const configured = new Map<string, number>();
  const firstSeenMs = new Map<number, number>();

  async function applyRuleset(snapshot: Snapshot, isFull: boolean): Promise<void> {
    const wanted = compileRuleset(snapshot, node, {
      interfacePrefixes: config.interfacePrefixes,
      endpointToHost: config.endpointToHost,
      verdicts: { deny: config.denyAction, logPrefix: config.logPrefix },
      dropInvalid: config.dropInvalid,
    });
    if (ruleset?.text === wanted) {
      if (!isFull || (await list()) === ruleset.listing) return;
      log('warning', `table ${tableName} was changed by another program; restoring it`);
    }
    ruleset = undefined;
    await command('nft', ['-f', '-'], replacement(wanted));
    log('info', 'applied a new ruleset');
    ruleset = { text: wanted, listing: await list() };
  }

  const list = (): Promise<string> => command('nft', ['list', 'table', 'ip', tableName]).catch(() => '');

  function ensureForwarding(): void {
    isForwarding = !config.forwarding || readSysctl('ipv4/ip_forward') === '1' || writeSysctl('ipv4/ip_forward', '1');
    if (!isForwarding) log('error', 'IPv4 forwarding is off and cannot be switched on');
  }

  /** Ignores an uplink that is down, because the kernel rejects routes over it. The link monitor triggers an update when it is up. */
  function uplinkOf(snapshot: Snapshot): string | undefined {
    const own = snapshot.nodes.find(({ name }) => name === node)?.address;
    return links.find((link) => link.isUp && own !== undefined && link.addresses.includes(own))?.name;
  }

  /** @returns milliseconds until the grace period of an unknown route ends, if there is such a route */
  async function applyRoutes(snapshot: Snapshot, isFull: boolean): Promise<number | undefined> {
    if (areLinksStale || isFull) {
      // Clear the flag first, so that a change during the read sets it again.
      areLinksStale = false;
      links = await readLinks();
    }
    const nowMs = performance.now();
    const byName = new Map(links.map((link) => [link.name, link]));
    for (const index of firstSeenMs.keys()) if (!links.some((link) => link.index === index)) firstSeenMs.delete(index);
    for (const { index } of links) if (!firstSeenMs.has(index)) firstSeenMs.set(index, nowMs);
    for (const { interfaceName } of activeEndpoints(snapshot.endpoints, node)) {
      const link = byName.get(interfaceName);
      if (link?.isUp !== true || (configured.get(interfaceName) === link.index && !isFull)) continue;
      if (configureWorkloadLink(interfaceName)) configured.set(interfaceName, link.index);
      else log('warning', `interface ${interfaceName} could not be configured`);
    }
    const desired = desiredRoutes(snapshot, node, {
      programClusterRoutes: config.programClusterRoutes,
      deviceRouteProtocol: config.deviceRouteProtocol,
      uplink: uplinkOf(snapshot),
      isUp: (name) => byName.get(name)?.isUp === true,
    });
    let waitMs: number | undefined;
    const commands = routeCommands(
      desired,
      parseRoutes(await command('ip', ['-json', '-Numeric', '-4', 'route', 'show', 'table', 'main'])),
      {
        interfacePrefixes: config.interfacePrefixes,
        mayRemove(route) {
          if (programmed.get(route.destination)?.device === route.device) return true;
          if (!config.removeExternalRoutes && route.protocol !== config.deviceRouteProtocol) return false;
          const ageMs = nowMs - (firstSeenMs.get(byName.get(route.device ?? '')?.index ?? -1) ?? nowMs);
          if (ageMs < graceMs) waitMs = graceMs - ageMs;
          return ageMs >= graceMs;
        },
      },
    );
    programmed = desired;
    if (commands.length > 0) {
      log('info', `routes: ${commands.join('; ')}`);
      await command('ip', ['-force', '-batch', '-'], `${commands.join('\n')}\n`);
    }
    return waitMs;
  }

  /** Deletes the conntrack entries of addresses that left this agent or moved to another workload; they would bypass policy. */
  async function flushConntrack(snapshot: Snapshot): Promise<void> {
    const now = new Map(
      activeEndpoints(snapshot.endpoints, node).flatMap((endpoint) =>
        endpoint.addresses.map(({ base }) => [formatAddress(base), endpoint.interfaceName] as const),
      ),
    );
    const gone = [...addresses].filter(([address, interfaceName]) => now.get(address) !== interfaceName).map(([address]) => address);
    addresses = now;
    for (const address of gone) {
      for (const side of ['--orig-src', '--orig-dst', '--reply-src', '--reply-dst']) {
        // conntrack fails if no entry matches.
        await command('conntrack', ['--family', 'ipv4', '--delete', side, address]).catch(() => undefined);
      }
    }
  }

  return {
    async apply(snapshot, isFull) {
      if (isFull || !isForwarding) ensureForwarding();
      const results = await Promise.allSettled([applyRuleset(snapshot, isFull), applyRoutes(snapshot, isFull)]);
      for (const result of results) {
        if (result.status === 'fulfilled') continue;
        areLinksStale = true;
        throw result.reason instanceof Error ? result.reason : new Error(String(result.reason));
      }
      if (config.statusPathPrefix !== undefined) {
        const up = new Set(links.filter(({ isUp }) => isUp).map(({ name }) => name));
        writeStatusFiles(
          config.statusPathPrefix,
          activeEndpoints(snapshot.endpoints, node).filter(({ interfaceName }) => up.has(interfaceName) && configured.has(interfaceName)),
        );
      }
      await flushConntrack(snapshot);
      return results[1].status === 'fulfilled' ? results[1].value : undefined;
    },
    forgetLinks() {
      areLinksStale = true;
    },
  };
}
