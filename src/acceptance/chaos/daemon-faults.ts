/** What is done to the daemon in charge: another one goes on, or the same again, and no container notices. */
import { RegentError } from '../../domain/errors.ts';
import { hint } from '../../domain/hint.ts';
import { isSubscribed } from '../../domain/status.ts';
import { waitUntil } from '../../local/services.ts';
import type { World } from '../world.ts';
import type { Done, Fault } from './faults.ts';

/** A daemon that wakes up and finds its lease gone ends within it. */
const endsWithinMs = 10_000;
/** A daemon that has just taken over has much to do. */
const answersWithinMs = 10_000;

const runs = ({ parts }: World, pid: number): boolean => parts.list().some((part) => part.pid === pid);

async function daemonInCharge(world: World): Promise<{ readonly pid: number; readonly frameworkId: string | null }> {
  const { name } = world;
  const daemon = await nextAnswer(world);
  if (daemon === null) throw new RegentError('REGENT_CHAOS', 'no daemon responds', { next: `Check ${hint('logs daemon', name)}.` });
  return daemon;
}

/** `null` where none answers in time. */
async function nextAnswer({ parts }: World): ReturnType<World['parts']['daemon']> {
  let daemon: Awaited<ReturnType<World['parts']['daemon']>> = null;
  await waitUntil(async () => (daemon = await parts.daemon()) !== null, answersWithinMs);
  return daemon;
}

function succession(world: World, former: { readonly pid: number; readonly frameworkId: string | null }): NonNullable<Done['successor']> {
  return {
    what: 'active daemon',
    async isThere() {
      const daemon = await world.parts.daemon();
      return daemon !== null && daemon.pid !== former.pid && isSubscribed(daemon.state);
    },
    async aftermath() {
      const frameworkId = (await nextAnswer(world))?.frameworkId ?? null;
      return frameworkId === former.frameworkId ? [] : [`F8: the framework changed from ${former.frameworkId} to ${frameworkId}`];
    },
  };
}

export const daemonFaults = {
  'kill-daemon': {
    changesLeader: false,
    async inject({ world }) {
      const victim = await daemonInCharge(world);
      world.parts.signal(victim.pid, 'SIGKILL');
      return {
        did: `SIGKILL to the active daemon, process ${victim.pid}`,
        deed: { kind: 'partFailed', title: 'F8', part: 'the daemon' },
        hasTakenHold: () => Promise.resolve(!runs(world, victim.pid)),
        successor: succession(world, victim),
      };
    },
  },
  'freeze-daemon': {
    changesLeader: false,
    async inject({ world }) {
      const victim = await daemonInCharge(world);
      if (world.parts.list().filter(({ role, pid }) => role.startsWith('daemon') && pid !== null).length < 2)
        throw new RegentError('REGENT_CHAOS', 'this fault needs a standby daemon', {
          next: `Run ${hint('down', world.name)}, then ${hint('up --standbys 1', world.name)}.`,
        });
      const next = succession(world, victim);
      world.parts.signal(victim.pid, 'SIGSTOP');
      return {
        did: `SIGSTOP to the active daemon, process ${victim.pid}, and SIGCONT after the takeover`,
        deed: { kind: 'partFailed', title: 'F8', part: 'the daemon' },
        hasTakenHold: async () => (await world.parts.daemon())?.pid !== victim.pid,
        successor: {
          ...next,
          async aftermath() {
            const heir = await nextAnswer(world);
            world.parts.signal(victim.pid, 'SIGCONT');
            const hasEnded = await waitUntil(() => !runs(world, victim.pid), endsWithinMs);
            const now = await nextAnswer(world);
            return [
              ...(hasEnded ? [] : [`F8: the frozen daemon did not exit within ${endsWithinMs / 1000} s of resuming`]),
              ...(now?.pid === heir?.pid
                ? []
                : [`F8: the active daemon changed from process ${heir?.pid} to ${now?.pid} after the frozen one resumed`]),
              ...(await next.aftermath()),
            ];
          },
        },
      };
    },
  },
} as const satisfies Readonly<Record<string, Fault>>;
