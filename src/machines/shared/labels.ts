import type { StateLabel } from '#inspector/state-words.ts';

/**
 * The label of a state. Every state in which a statechart can rest must have one as its `meta`, which a test checks. The inspector,
 * `regent status` and the statechart index display it. It has a `name` only if the state's key would not be clear outside its chart.
 */
export type StateMeta = StateLabel;

type Overrides = Partial<Pick<StateMeta, 'name' | 'tone'>>;

/** The label of a state that waits. `waitsFor` completes "waiting for …", and `operator` says what to do if the wait persists. */
export const waiting = (waitsFor: string, operator: string, overrides?: Overrides): StateMeta => ({
  tone: 'busy',
  ...overrides,
  waitsFor,
  operator,
});

/** The label of a state that waits for nothing and needs no operator. */
export const stable = (overrides?: Overrides): StateMeta => ({ tone: 'good', ...overrides });

/** Advice for the operator that several states share. */
export const advice = {
  retries: 'Regent retries automatically.',
  infraEtcd: 'Check `./regent logs infra-etcd` for an outage, a full disk or denied writes.',
  master: 'Check that a Mesos master leads: `./regent logs mesos-master`.',
  agent: 'Check the task in Mesos, and its agent with `./regent logs`.',
  container: 'Check the container with `./regent ssh NAME-0` or its own hostname, and the free CPU and memory of its agent.',
  network:
    "Check that the daemon's host has a route to the container, that a Calico policy admits it, and that the agent is not overloaded.",
  etcd: "Check etcd's log and `./regent ssh --root NAME-0 etcdctl member list`.",
  shortenWait: 'Stop the work that `./regent status` names, or repeat the command with `--timeout` to end it.',
  storage: 'Check that the share is mounted and has free space, and that the user regent can write to /shared/notebooks.',
} as const;
