/** Replays a stored incident of a deployment, through `inspect --incident` on the workstation. */
import assert from 'node:assert/strict';
import type { RecordingLine } from '#inspector/feed-format.ts';
import type { getHistory } from '../../src/api/routes/failovers.ts';
import type { Infer } from '../../src/api/schema.ts';
import { clusterIn } from '../../src/inspector/facts.ts';
import { clusterAt } from '../../src/inspector/web/cluster-at.ts';
import { gapsOf, incidentsOf } from '../../src/inspector/web/incidents.ts';
import { Store } from '#inspector/web/model/store.ts';
import { assertPhasesAddUp } from '../phases.ts';
import { onWorkstation, start } from './operator-checks.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';

/**
 * The workstation has no browser, so this loads the recording into the page's model.
 *
 * @param index of the failover in the history, which the power cut of the active daemon's host caused
 */
export async function checkPowerCutReplay(cluster: DeployedCluster, index: number): Promise<void> {
  const { failovers, incidents = [] } = JSON.parse(await cluster.run('history', '--json')) as Infer<typeof getHistory.response>;
  const failover = failovers[index] ?? assert.fail('no failover');
  assertPhasesAddUp(failover);
  assert.partialDeepStrictEqual(
    incidents.find(({ id }) => id === failover.incident),
    { hasGap: true, outcome: 'recovered' },
  );

  await using inspector = start(cluster, 'inspect', '--incident', String(failover.incident));
  const url = Object.assign(new URL(await inspector.prints(/http:\/\/127\.0\.0\.1:\S+(?=\n)/)), { pathname: '/recording' });
  const recording = await onWorkstation(cluster, 'curl', '--fail', '--silent', '--location', '--cookie', '', url.href);
  const lines = recording.split('\n').map((line) => JSON.parse(line) as RecordingLine);
  const store = new Store(new Map(), lines.length);
  for (const line of lines) {
    if (line.type === 'frame') {
      assert.equal(clusterIn(line)?.exposure.container, failover.from.taskId, "it starts with the lost daemon's state");
      store.frame(line, 0);
    } else if (line.type !== 'recording' && line.type !== 'definition') store.add(line);
  }
  assert.match(gapsOf(store)[0]?.sentence ?? '', /the active daemon stopped/);
  assert.partialDeepStrictEqual(incidentsOf(store)[0]?.failovers[0], { downtimeMs: failover.downtimeMs, phases: failover.phases });
  assert.equal(clusterAt(store, store.last)?.whole, true);
}
