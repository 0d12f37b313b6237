/** Faults of the active daemon. A standby or a restarted daemon must take over without affecting any container. */
import { RegentError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { waitUntil, waitForValue } from '../../../util/wait.ts';
import type { ChaosCluster } from './cluster.ts';
import type { InjectedFault, Fault } from './faults.ts';

/** Time allowed for a resumed daemon to notice its expired lease and exit. */
const exitTimeoutMs = 10_000;
/** Generous, because a daemon that has just taken over is busy. */
const statusTimeoutMs = 10_000;

const isRunning = ({ parts }: ChaosCluster, pid: number): boolean => parts.list().some((part) => part.pid === pid);

async function activeDaemon(cluster: ChaosCluster): Promise<{ readonly pid: number; readonly frameworkId: string | null }> {
  const { name } = cluster;
  const daemon = await pollDaemonStatus(cluster);
  if (daemon === null) throw new RegentError('REGENT_CHAOS', 'no daemon responds', { next: `Check ${hint('logs daemon', name)}.` });
  return daemon;
}

/** Polls until the active daemon has loaded its framework id. Returns `null` if none does so in time. */
function pollDaemonStatus({ parts }: ChaosCluster): ReturnType<ChaosCluster['parts']['daemon']> {
  return waitForValue(async () => {
    const daemon = await parts.daemon();
    return daemon?.frameworkId === null ? null : daemon;
  }, statusTimeoutMs);
}

function takeoverCheck(
  cluster: ChaosCluster,
  former: { readonly pid: number; readonly frameworkId: string | null },
): NonNullable<InjectedFault['successor']> {
  return {
    what: 'active daemon',
    async isDone() {
      const daemon = await cluster.parts.daemon();
      return daemon !== null && daemon.pid !== former.pid && daemon.tags.includes('subscribed');
    },
    async finish() {
      const frameworkId = (await pollDaemonStatus(cluster))?.frameworkId ?? null;
      return frameworkId === former.frameworkId ? [] : [`F8: the framework changed from ${former.frameworkId} to ${frameworkId}`];
    },
  };
}

export const daemonFaults = {
  'kill-daemon': {
    changesLeader: false,
    async inject({ cluster }) {
      const victim = await activeDaemon(cluster);
      cluster.parts.signal(victim.pid, 'SIGKILL');
      return {
        did: `SIGKILL to the active daemon, process ${victim.pid}`,
        effect: { kind: 'partFailed', title: 'F8', part: 'the daemon' },
        hasTakenEffect: () => Promise.resolve(!isRunning(cluster, victim.pid)),
        successor: takeoverCheck(cluster, victim),
      };
    },
  },
  'freeze-daemon': {
    changesLeader: false,
    async inject({ cluster }) {
      const victim = await activeDaemon(cluster);
      if (cluster.parts.list().filter(({ role, pid }) => role.startsWith('daemon') && pid !== null).length < 2)
        throw new RegentError('REGENT_CHAOS', 'this fault needs a standby daemon', {
          next: `Run ${hint('apply --standbys 1', cluster.name)}.`,
        });
      const next = takeoverCheck(cluster, victim);
      cluster.parts.signal(victim.pid, 'SIGSTOP');
      return {
        did: `SIGSTOP to the active daemon, process ${victim.pid}, and SIGCONT after the takeover`,
        effect: { kind: 'partFailed', title: 'F8', part: 'the daemon' },
        hasTakenEffect: async () => (await cluster.parts.daemon())?.pid !== victim.pid,
        successor: {
          ...next,
          async finish() {
            const newActive = await pollDaemonStatus(cluster);
            cluster.parts.signal(victim.pid, 'SIGCONT');
            const hasExited = await waitUntil(() => !isRunning(cluster, victim.pid), exitTimeoutMs);
            const now = await pollDaemonStatus(cluster);
            return [
              ...(hasExited ? [] : [`F8: the frozen daemon did not exit within ${exitTimeoutMs / 1000} s of resuming`]),
              ...(now?.pid === newActive?.pid
                ? []
                : [`F8: the active daemon changed from process ${newActive?.pid} to ${now?.pid} after the frozen one resumed`]),
              ...(await next.finish()),
            ];
          },
        },
      };
    },
  },
} as const satisfies Readonly<Record<string, Fault>>;
