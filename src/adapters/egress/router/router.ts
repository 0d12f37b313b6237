/** Keeps one host's packet rules and Calico policy in line with `egress` and with the names that its containers have looked up. */
import type { ChildProcess } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { isAlwaysBlocked, isInAny } from '../../../domain/egress/addresses.ts';
import { grantsUnder, maxGrants, routesOf, unexpired, type Grant } from '../../../domain/egress/grants.ts';
import {
  answerFor,
  exclusionsOf,
  fixedRoutes,
  isRouted,
  refusalOfLookup,
  type HostPolicy,
  type RoutingPolicy,
} from '../../../domain/egress/routes.ts';
import { Queues } from '../../../domain/queues.ts';
import { succeeds } from '../../../util/attempt.ts';
import { replaceFile, tryReadJson } from '../../../util/files.ts';
import { isIpv4 } from '../../../util/ipv4.ts';
import type { EtcdJsonClient } from '../../clients/etcd-json.ts';
import { localAddresses } from '../../local-addresses.ts';
import { writeCalicoPolicy } from './calico-policy.ts';
import { closeFlows, listFlows } from './connections.ts';
import { claimLinks, enableForwarding, restoreForwarding } from './forwarding.ts';
import { openHostFirewall, restoreHostFirewall } from './host-firewall.ts';
import { Refusals } from './refusals.ts';
import { forkResolver } from './resolver-process.ts';
import type { Gate } from './resolver.ts';
import { addElements, elementOf, listTables, removeTables, replaceTables, type Rules } from './ruleset.ts';
import { stateFolder, type Site } from './site.ts';

/** Felix does not report when a policy is in effect. If it takes longer than this, the client's first SYN is repeated after a second. */
const felixDelayMs = 150;

const siteFile = (runDir: string): string => join(stateFolder({ runDir }), 'site.json');
const grantsFile = (site: Site): string => join(stateFolder(site), 'grants.json');

export class Router implements Gate {
  readonly #site: Site;
  readonly #etcd: EtcdJsonClient;
  readonly #refusals: Refusals;
  readonly #queues = new Queues();
  #policy: HostPolicy = { entries: ['none'], closed: [], bypass: null, hosts: [] };
  #grants: readonly Grant[];
  #resolver: ChildProcess | undefined;
  /** What the kernel has; `null` if that is unknown. */
  #loaded: { readonly rules: Rules; readonly listing: string; readonly elements: ReadonlySet<string> } | null = null;
  /** The elements that were written to both layers. */
  #open: ReadonlySet<string> = new Set();
  #isStopped = false;
  /** Resolves when Felix should have applied the last change. */
  #settled = Promise.resolve();

  constructor(site: Site, etcd: EtcdJsonClient) {
    this.#site = site;
    this.#etcd = etcd;
    this.#refusals = new Refusals(site);
    mkdirSync(stateFolder(site), { recursive: true });
    replaceFile(siteFile(site.runDir), JSON.stringify(site));
    // Without its predecessor's grants, a restarted router would close their connections.
    this.#grants = tryReadJson<Grant[]>(grantsFile(site)) ?? [];
  }

  /** Applies a policy. @param isThorough also expire grants, and repair what other programs have changed */
  async reconcile(published: RoutingPolicy, isThorough: boolean): Promise<void> {
    await this.#queues.add('rules', async () => {
      const site = this.#site;
      const addresses = [...localAddresses(), ...site.peers].filter(isIpv4);
      const hosts = addresses.filter((address) => !isAlwaysBlocked(address) && !isInAny(address, site.networks));
      const policy = { ...published, hosts, closed: [...published.closed, ...site.networks, ...hosts] };
      if (!isDeepStrictEqual(policy, this.#policy)) this.#grants = grantsUnder(policy, this.#grants);
      this.#policy = policy;
      if (isThorough) {
        const connected = new Set((await listFlows(site)).map(({ address }) => address));
        this.#grants = unexpired(this.#grants, connected, Date.now());
        if ((await listTables(site)) !== this.#loaded?.listing) this.#loaded = null;
      }
      await this.#update(isThorough);
      enableForwarding(site);
      if (this.#resolver?.connected !== true) this.#resolver = await forkResolver(site, this);
      if (isThorough) await openHostFirewall(site);
    });
    await this.#settled;
  }

  /** Stops the resolver, and leaves the rules in place. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#queues.ended();
    this.#resolver?.kill('SIGKILL');
  }

  mayLookUp(client: string, name: string): boolean {
    const refusal = refusalOfLookup(name, this.#policy);
    if (refusal !== null) this.#refusals.record(client, name, refusal);
    return refusal === null;
  }

  async open(client: string, name: string, resolved: readonly string[]): Promise<readonly string[] | null> {
    const answer = answerFor(name, resolved, this.#policy);
    if ('refusal' in answer) {
      this.#refusals.record(client, name, answer.refusal);
      return null;
    }
    const fresh = grantsUnder(
      this.#policy,
      resolved.map((address) => ({ name, address, usedAtMs: Date.now() })),
    );
    const grants = [...fresh, ...this.#grants.filter((grant) => grant.name !== name || !resolved.includes(grant.address))];
    if (grants.length <= maxGrants) this.#grants = grants;
    else if (routesOf(fresh).length > 0) throw new Error('too many addresses are open');
    if (!this.#elementsOf(fresh).isSubsetOf(this.#open)) await this.#queues.add('rules', () => this.#update(false));
    await this.#settled;
    return answer.addresses;
  }

  explain(client: string): Promise<string> {
    return this.#refusals.describe(client, this.#policy, this.#grants);
  }

  #elementsOf(grants: readonly Grant[]): ReadonlySet<string> {
    return new Set(routesOf(grants).map((route) => elementOf(this.#site, route)));
  }

  /** Applies the policy and the grants. Updates the kernel first, so that closing does not depend on the infra etcd. */
  async #update(isThorough: boolean): Promise<void> {
    const site = this.#site;
    if (this.#isStopped) return;
    const rules = { routes: fixedRoutes(this.#policy), exclusions: exclusionsOf(this.#policy), guardedLinks: claimLinks(site) };
    const routes = [...rules.routes, ...routesOf(this.#grants)];
    const elements = this.#elementsOf(this.#grants);
    const loaded = this.#loaded;
    const onlyAdds = loaded !== null && isDeepStrictEqual(rules, loaded.rules) && loaded.elements.isSubsetOf(elements);
    const isCurrent = onlyAdds && elements.isSubsetOf(this.#open);
    if (isCurrent && !isThorough) return;
    replaceFile(grantsFile(site), JSON.stringify(this.#grants));
    this.#open = this.#open.intersection(elements);
    this.#loaded = null;
    if (onlyAdds) {
      if (!isCurrent) await addElements(site, elements.difference(loaded.elements));
      this.#loaded = { ...loaded, elements };
    } else {
      await replaceTables(site, rules, elements);
      const listing = await listTables(site);
      await closeFlows(
        site,
        (await listFlows(site)).filter(({ address, port }) => !isRouted(address, port, routes, rules.exclusions)),
      );
      this.#loaded = { rules, elements, listing };
    }
    await writeCalicoPolicy(this.#etcd, site, routes, rules.exclusions);
    if (!isCurrent) this.#settled = delay(felixDelayMs);
    this.#open = elements;
  }
}

/** Closes all routed connections, and undoes the changes of a stopped router to its host. */
export async function removeRouting(runDir: string): Promise<void> {
  const site = tryReadJson<Site>(siteFile(runDir));
  if (site === null) return;
  // The resets must leave while the rules exist.
  await succeeds(listFlows(site).then((flows) => closeFlows(site, flows)));
  restoreForwarding(site);
  await removeTables(site);
  await succeeds(listFlows(site).then((flows) => closeFlows(site, flows)));
  await restoreHostFirewall(site);
  rmSync(stateFolder(site), { recursive: true });
}
