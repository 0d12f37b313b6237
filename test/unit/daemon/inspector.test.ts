import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pino } from 'pino';
import { createActor, type InputFrom } from 'xstate';
import type { Adapters } from '../../../src/daemon/adapters.ts';
import type { ClusterActor } from '../../../src/daemon/cluster-logic.ts';
import { createInspection } from '../../../src/daemon/inspector.ts';
import type { DaemonSettings } from '../../../src/daemon/settings.ts';
import { clusterMachine } from '../../../src/machines/cluster/cluster.machine.ts';
import { until } from '../../support/deadline.ts';

for (const name of ['token-lab', 'secrets', 'my-api-key'])
  test(`in a cluster named ${name}, log lines keep their hostnames, and secrets stay redacted`, async (t) => {
    const taskId = `${name}-s0-g1-i1`;
    const input = { name, size: 1, need: { cpusMillis: 1, memMillis: 1 } } as InputFrom<typeof clusterMachine>;
    const snapshot = createActor(clusterMachine, { input }).getSnapshot();
    const leader = { taskId, accessToken: 'plain-word' };
    const actor = { getSnapshot: () => ({ ...snapshot, children: {}, context: { ...snapshot.context, names: [taskId], leader } }) };
    const settings = { name, mesos: '127.0.0.1:5050', keyFile: '/dev/null', standbys: 0 };
    const secrets = { jupyterToken: 'a', cookieSecret: 'b', inspectorToken: 'c', controlToken: null };
    const adapters = { authority: { secrets: [] }, etcdAuthority: { privateKey: '' }, secrets };
    const { inspector } = createInspection(
      settings as unknown as DaemonSettings,
      adapters as unknown as Adapters,
      pino({ enabled: false }),
      () => actor as unknown as ClusterActor,
    );
    t.after(() => inspector.close());
    const { feed } = inspector;
    inspector.factsChanged();
    await until('the facts are published', () => feed.state.facts);
    feed.append({ type: '@inspector.decision', sentence: `${taskId} is lost` });
    assert.deepEqual(feed.state.decisions.at(-1)?.displayNames, { [taskId]: `${name}-0` });
    assert.deepEqual(feed.state.facts?.['leader'], { taskId, accessToken: '[redacted]' });
  });
