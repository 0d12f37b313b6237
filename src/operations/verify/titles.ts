/** Titles of the conditions of `verify`. They have their own file so that `--help` does not load the probes. */
export const conditionTitles = {
  C1: 'containers: all running, one per Mesos task',
  C2: 'network: one Calico address each, full connectivity',
  C3: 'etcd: all are healthy voters, with one leader',
  C4: 'names: identical hosts files, NAME-0 is the leader',
  C5: 'ssh: passwordless login between all containers',
  C6: 'storage: writes are visible in all containers',
  C7: 'jupyter: runs only on the leader',
  C8: 'gateway: the public URL responds',
  C9: 'isolation: containers reach only their own network',
} as const;

export type ConditionId = keyof typeof conditionTitles;
