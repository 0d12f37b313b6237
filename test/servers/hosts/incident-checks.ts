/** Replays a stored incident of a deployment, through `inspect --incident` on the workstation. */
import assert from 'node:assert/strict';
import type { getHistory } from '../../../src/api/routes/failovers.ts';
import type { Infer } from '../../../src/api/schema.ts';
import { replayIncident } from '../../browser/replay-incident.ts';
import { openBrowser, Visitor } from '../../browser/visitor.ts';
import { start } from './operator-checks.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';
import { browserRuleFor } from './site/relay.ts';

/** @param index of the failover in the history, which the power cut of the active daemon's host caused */
export async function checkPowerCutReplay(cluster: DeployedCluster, index: number): Promise<void> {
  const { failovers, incidents = [] } = JSON.parse(await cluster.run('history', '--json')) as Infer<typeof getHistory.response>;
  const failover = failovers[index] ?? assert.fail('no failover');
  assert.partialDeepStrictEqual(
    incidents.find(({ id }) => id === failover.incident),
    { hasGap: true, outcome: 'recovered' },
  );

  await using inspector = start(cluster, 'inspect', '--incident', String(failover.incident));
  const url = new URL(await inspector.prints(/http:\/\/127\.0\.0\.1:\S+(?=\n)/));
  await using cleanup = new AsyncDisposableStack();
  await using browser = await openBrowser(`--host-resolver-rules=${await browserRuleFor(cleanup, cluster.site, url.hostname, url.port)}`);
  await using visitor = await Visitor.open(browser, url.href);
  await visitor.page
    .getByText(/the active daemon stopped/)
    .first()
    .waitFor();
  await replayIncident(visitor, failover);
}
