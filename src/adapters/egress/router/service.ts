/** Runs a host's egress router for as long as the published policy allows anything. With `none`, its code is not even loaded. */
import { existsSync } from 'node:fs';
import { isProxied } from '../../../domain/egress/rules.ts';
import { errorMessageOf } from '../../../domain/errors.ts';
import { createEvent, type ReportEvent } from '../../../domain/events/catalog.ts';
import { Queues } from '../../../domain/queues.ts';
import { succeeds } from '../../../util/attempt.ts';
import { monitorChanges, nftMonitor } from '../../../util/change-monitor.ts';
import { followPrefix } from '../../clients/etcd-follow.ts';
import type { EtcdJsonClient } from '../../clients/etcd-json.ts';
import { parsePolicy, policyKey, sendReceipt } from '../channel.ts';
import { deleteCalicoPolicy } from './calico-policy.ts';
import type { Router } from './router.ts';
import { stateFolder, type Site } from './site.ts';

const checkEveryMs = 2_000;
const retryMs = 500;

/**
 * Applies each published egress policy to this host, until the process exits. The kernel keeps carrying the allowed connections after that.
 */
export function followEgressPolicy(site: Site, etcd: EtcdJsonClient, report: ReportEvent): void {
  const queues = new Queues();
  const mayHaveChanged = monitorChanges([nftMonitor]);
  let router: Router | undefined;
  let timer: NodeJS.Timeout | undefined;
  let published = '';
  let confirmed: string | null = null;
  let lastFailure: string | null = null;

  async function apply(text: string): Promise<void> {
    const policy = parsePolicy(text);
    if (isProxied(policy.entries)) {
      router ??= new (await import('./router.ts')).Router(site, etcd);
      return router.reconcile(policy, mayHaveChanged() || text !== confirmed);
    }
    await router?.stop();
    router = undefined;
    if (existsSync(stateFolder(site))) await (await import('./router.ts')).removeRouting(site.runDir);
    await deleteCalicoPolicy(etcd, site);
  }

  async function check(): Promise<void> {
    clearTimeout(timer);
    const text = published;
    const failure = await apply(text).then(() => null, errorMessageOf);
    if (failure !== null && failure !== lastFailure) report(createEvent('egress.failed', { reason: failure }));
    lastFailure = failure;
    if (text !== confirmed || failure !== null) {
      const isSent = await succeeds(sendReceipt(etcd, site.cluster, site.host, text, failure));
      confirmed = isSent && failure === null ? text : null;
    }
    if (router !== undefined || confirmed === null) timer = setTimeout(() => receive(published), checkEveryMs);
  }

  function receive(text = ''): void {
    published = text;
    void queues.add('check', check);
  }

  followPrefix(etcd, policyKey(site.cluster), {
    onList: (keys) => receive(keys[0]?.value),
    onEvents: (events) => events.forEach(({ value }) => receive(value)),
    onFailure: () => retryMs,
  });
}
