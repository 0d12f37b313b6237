import { maxEtcdQuotaMib } from '../../etcd/etcd-limits.ts';
import { kernelPlacements } from '../../jupyter/kernels.ts';
import { quorumLossPolicies } from '../../etcd/quorum-recovery.ts';
import { setting, topic } from '../spec.ts';
import { mebibytes, milliseconds, oneOf, orWord, wholeNumber } from '../values.ts';

export const availabilitySettings = topic('Availability and etcd:', [
  setting('heartbeatMs', orWord('auto', milliseconds(5, 5_000)), {
    help: "etcd's heartbeat interval, in milliseconds; auto: a tenth of election-ms if that is set, else 90 to 100",
    fallback: 'auto',
    commands: ['up', 'run'],
    effect: ['daemon', 'rollout'],
  }),
  setting('electionMs', orWord('auto', milliseconds(25, 50_000)), {
    help: "etcd's election timeout in milliseconds, at least five heartbeats; auto derives it from stall-ms (see `status --verbose`)",
    fallback: 'auto',
    commands: ['up', 'run'],
    effect: ['daemon', 'rollout'],
  }),
  setting('stallMs', milliseconds(0, 60_000), {
    help: 'expected scheduling, disk or network stall on the agents, in milliseconds; `up` measures it',
    commands: ['run'],
  }),
  setting('etcdQuota', mebibytes(16, maxEtcdQuotaMib), {
    help: 'size of the keys in etcd above which it refuses puts, in MiB (default: an eighth of mem, at most 256)',
    commands: ['up', 'run'],
    effect: ['daemon', 'rollout'],
  }),
  setting('standby', oneOf('warm', 'cold'), {
    help: 'warm preloads Jupyter in every container for a fast failover; cold saves that memory (for daemons, see standbys)',
    fallback: 'warm',
    commands: ['up', 'run'],
    effect: ['daemon'],
  }),
  setting('kernels', oneOf(...kernelPlacements), {
    placeholder: 'WHERE',
    help: 'where new kernels start: on the leader, or spread by free memory, followers first',
    fallback: 'leader',
    commands: ['up', 'run'],
    effect: ['live'],
  }),
  setting('checkpoints', oneOf('opt-in', 'all'), {
    help: 'which notebooks save their variables after each cell; opt-in: those that run %load_ext regent',
    fallback: 'all',
    commands: ['up', 'run'],
    effect: ['daemon'],
  }),
  setting('onQuorumLoss', oneOf(...quorumLossPolicies), {
    placeholder: 'WHAT',
    help:
      'when to force a new etcd cluster after most members have died: auto, if no user write can be lost; ' +
      'accept-loss, always; ask, only on `regent recover`',
    fallback: 'auto',
    commands: ['up', 'run'],
    effect: ['daemon'],
  }),
  setting('standbys', wholeNumber(0, 2), {
    help: 'number of standby daemons that can take over from the active one (for Jupyter, see standby)',
    fallback: 0,
    commands: ['up'],
    effect: ['gateway', 'daemon'],
  }),
  setting('masters', oneOf(1, 3), {
    placeholder: 'N',
    help: 'number of embedded Mesos masters; 3 installs ZooKeeper for their election',
    fallback: 1,
    commands: ['up'],
    effect: ['start'],
  }),
]);
