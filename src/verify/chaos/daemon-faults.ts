/** Faults of the active daemon. A standby or a restarted daemon must take over without affecting any container. */
import { RegentError } from '../../domain/errors.ts';
import { hint } from '../../domain/hint.ts';
import { isSubscribed } from '../../domain/status.ts';
import { waitUntil } from '../../util/wait.ts';
import type { World } from '../cluster-view.ts';
import type { Done, Fault } from './faults.ts';

/** Time allowed for a resumed daemon to notice its expired lease and exit. */
const exitTimeoutMs = 10_000;
/** Generous, because a daemon that has just taken over is busy. */
const statusTimeoutMs = 10_000;

const isRunning = ({ parts }: World, pid: number): boolean => parts.list().some((part) => part.pid === pid);

async function activeDaemon(world: World): Promise<{ readonly pid: number; readonly frameworkId: string | null }> {
  const { name } = world;
  const daemon = await pollDaemonStatus(world);
  if (daemon === null) throw new RegentError('REGENT_CHAOS', 'no daemon responds', { next: `Check ${hint('logs daemon', name)}.` });
  return daemon;
}

/** Polls for the active daemon's status. Returns `null` if no daemon responds in time. */
async function pollDaemonStatus({ parts }: World): ReturnType<World['parts']['daemon']> {
  let daemon: Awaited<ReturnType<World['parts']['daemon']>> = null;
  await waitUntil(async () => (daemon = await parts.daemon()) !== null, statusTimeoutMs);
  return daemon;
}

function takeoverCheck(
  world: World,
  former: { readonly pid: number; readonly frameworkId: string | null },
): NonNullable<Done['successor']> {
  return {
    what: 'active daemon',
    async isThere() {
      const daemon = await world.parts.daemon();
      return daemon !== null && daemon.pid !== former.pid && isSubscribed(daemon.state);
    },
    async aftermath() {
      const frameworkId = (await pollDaemonStatus(world))?.frameworkId ?? null;
      return frameworkId === former.frameworkId ? [] : [`F8: the framework changed from ${former.frameworkId} to ${frameworkId}`];
    },
  };
}

export const daemonFaults = {
  'kill-daemon': {
    changesLeader: false,
    async inject({ world }) {
      const victim = await activeDaemon(world);
      world.parts.signal(victim.pid, 'SIGKILL');
      return {
        did: `SIGKILL to the active daemon, process ${victim.pid}`,
        deed: { kind: 'partFailed', title: 'F8', part: 'the daemon' },
        hasTakenHold: () => Promise.resolve(!isRunning(world, victim.pid)),
        successor: takeoverCheck(world, victim),
      };
    },
  },
  'freeze-daemon': {
    changesLeader: false,
    async inject({ world }) {
      const victim = await activeDaemon(world);
      if (world.parts.list().filter(({ role, pid }) => role.startsWith('daemon') && pid !== null).length < 2)
        throw new RegentError('REGENT_CHAOS', 'this fault needs a standby daemon', {
          next: `Run ${hint('down', world.name)}, then ${hint('up --standbys 1', world.name)}.`,
        });
      const next = takeoverCheck(world, victim);
      world.parts.signal(victim.pid, 'SIGSTOP');
      return {
        did: `SIGSTOP to the active daemon, process ${victim.pid}, and SIGCONT after the takeover`,
        deed: { kind: 'partFailed', title: 'F8', part: 'the daemon' },
        hasTakenHold: async () => (await world.parts.daemon())?.pid !== victim.pid,
        successor: {
          ...next,
          async aftermath() {
            const newActive = await pollDaemonStatus(world);
            world.parts.signal(victim.pid, 'SIGCONT');
            const hasExited = await waitUntil(() => !isRunning(world, victim.pid), exitTimeoutMs);
            const now = await pollDaemonStatus(world);
            return [
              ...(hasExited ? [] : [`F8: the frozen daemon did not exit within ${exitTimeoutMs / 1000} s of resuming`]),
              ...(now?.pid === newActive?.pid
                ? []
                : [`F8: the active daemon changed from process ${newActive?.pid} to ${now?.pid} after the frozen one resumed`]),
              ...(await next.aftermath()),
            ];
          },
        },
      };
    },
  },
} as const satisfies Readonly<Record<string, Fault>>;
