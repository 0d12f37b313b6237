/**
 * How an overload changes time. The `load` statechart's state is the only source: nothing stores a factor, and a timeout reads that state
 * when it starts.
 */
import { StateMachine, type AnyStateMachine, type SnapshotFrom } from 'xstate';
import type { Stretch } from '../../domain/monitoring/host-load.ts';
import type { clusterMachine } from '../cluster/cluster.machine.ts';
import { limits } from '../shared/limits.ts';
import { required } from '../shared/params.ts';

/** The delays that an overload stretches, by chart. A fencing delay must not be among them: it follows from the lease alone. */
const stretchedDelays: Readonly<Record<string, readonly string[]>> = {
  cluster: ['awaitReportsMs', 'publishNamesMs', 'storeMs', 'transferLeadershipMs'],
  container: ['provisionMs', 'retryMs', 'startEtcdMs', 'storeMs'],
  failover: [
    'grantLeaseMs',
    'jupyterProbeEveryMs',
    'jupyterProbeMs',
    'retryMs',
    'startJupyterMs',
    'stopJupyterMs',
    'storeMs',
    'transferLeadershipMs',
  ],
  jobs: ['jobStepMs'],
  leaderWatch: ['electingPollMs', 'electingReadMs', 'settledPollMs', 'settledReadMs'],
  marker: ['markerEveryMs', 'markerStepMs'],
  membership: ['membershipCallMs', 'membershipWaitMs', 'surveyMs'],
  mesosSession: ['subscribeMs'],
  nodeWatch: ['healthCheckRetryMs', 'healthCheckTimeoutMs'],
  recovery: ['rebuildMs', 'storeMs', 'surveyMs'],
  rollout: ['retryMs', 'rolloutBlockedMs', 'rolloutCheckMs', 'rolloutStepMs'],
  storage: ['storageProbeEveryMs', 'storageProbeMs'],
};

/** Reads the `load` chart itself, because the cluster's context lags during the step in which an overload begins or ends. */
export const isHostOverloaded = ({ children }: SnapshotFrom<typeof clusterMachine>): boolean =>
  children.load?.getSnapshot().hasTag('overloaded') === true;

export function stretchWhile(isOverloaded: () => boolean): Stretch {
  return (ms) => (isOverloaded() ? ms * limits.overloadStretch : ms);
}

/** Returns the chart and all of its descendants with their delays stretched. */
export function withStretchedDelays<Machine extends AnyStateMachine>(machine: Machine, stretch: Stretch): Machine {
  const { actors, delays } = machine.implementations;
  const children = Object.entries(actors).flatMap(([name, logic]) =>
    logic instanceof StateMachine ? [[name, withStretchedDelays(logic, stretch)]] : [],
  );
  const stretched = (stretchedDelays[machine.id] ?? []).map((name) => {
    const delay = required(delays[name], `the delay ${name}`) as number | ((args: unknown) => number);
    return [name, (args: unknown): number => stretch(typeof delay === 'number' ? delay : delay(args))];
  });
  return machine.provide({ actors: Object.fromEntries(children), delays: Object.fromEntries(stretched) }) as Machine;
}
