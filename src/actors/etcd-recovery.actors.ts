/** The effects of a recovery after a quorum loss. They decide nothing. */
import { errorMessageOf } from '../domain/errors.ts';
import type { MemberStatus } from '../domain/etcd/leadership.ts';
import type { ChosenSurvivor, RecoverySurvey, Sighting } from '../domain/etcd/recovery-survey.ts';
import type { LogSurvey } from '../domain/etcd/seed-plan.ts';
import type { ReachableNode } from '../domain/mesos/observations.ts';
import type { Ports } from '../ports/ports.ts';
import { effect } from './effect.ts';
import { candidatePollMs, type Endpoints } from './etcd.actors.ts';

/** How many polls a member may miss. A briefly unresponsive one may be the most up to date. */
const survivorPolls = 5;

const unanswered = (): undefined => undefined;

export function defineRecoveryActors({ etcd, shell, store }: Pick<Ports, 'etcd' | 'shell' | 'store'>) {
  async function statusOf(node: ReachableNode): Promise<MemberStatus | undefined> {
    for (let poll = 1; ; poll += 1) {
      const [status] = await etcd.statuses([node], candidatePollMs);
      if (status !== undefined || poll === survivorPolls) return status;
    }
  }

  /**
   * A member serves no client until its process has had a leader, but it answers on its peer port. While it replays its log, it lists the
   * members of the past there, and may seem never to have joined. That answer counts only if it is the same before and after the polls.
   */
  async function askEtcd(node: ReachableNode): Promise<Partial<Sighting>> {
    const before = etcd.peerView(node);
    const status = await statusOf(node);
    const members = status && (await etcd.membersKnownTo(node).catch(unanswered));
    if (members !== undefined) return { status, view: { hasJoined: true, members } };
    const view = (await before) && (await etcd.peerView(node));
    return { status, view: view !== null && JSON.stringify(view) === JSON.stringify(await before) ? view : undefined };
  }

  async function askContainer(node: ReachableNode, needsUsage: boolean, signal: AbortSignal): Promise<Partial<Sighting>> {
    const local = await shell.probeEtcd(node, signal).catch(unanswered);
    if (local === undefined) return {};
    const usage = needsUsage ? shell.readEtcdUsage(node, signal).catch(unanswered) : undefined;
    return { local, ...(await shell.readEtcdDisk(node, signal).catch(unanswered)), usage: await usage };
  }

  return {
    surveyMembers: effect<RecoverySurvey, Endpoints & { needsUsage: boolean }>(async ({ endpoints, needsUsage }, signal) => {
      const sight = async (node: ReachableNode): Promise<Sighting> => {
        const [member, container] = await Promise.all([askEtcd(node), askContainer(node, needsUsage, signal)]);
        return { taskId: node.taskId, ...member, ...container };
      };
      const [sightings, chosen] = await Promise.all([Promise.all(endpoints.map(sight)), store.readSurvivor()]);
      // Listing the members needs a quorum. It comes last, because the quorum may have returned during the polls.
      const responding = endpoints.filter((_, k) => sightings[k]?.status !== undefined);
      const lists = await Promise.all(responding.map((node) => etcd.members([node]).catch(unanswered)));
      return { hasQuorum: lists.some((listed) => listed !== undefined), sightings, chosen };
    }),
    surveyLogs: effect<LogSurvey, Endpoints>(async ({ endpoints }, signal) => {
      const read = async (node: ReachableNode): Promise<LogSurvey['hosts'][number]> => {
        const found = await shell.listDeadMembers(node, signal).catch((error: unknown) => ({ logs: [], failure: errorMessageOf(error) }));
        return { ...found, readerId: node.taskId };
      };
      const [hosts, hasServed] = await Promise.all([Promise.all(endpoints.map(read)), store.hasServed()]);
      const readers = hasServed || hosts.some(({ logs, damaged = [] }) => logs.length + damaged.length > 0) ? endpoints : [];
      // A container whose folder is not the share lacks the record, so all must agree.
      const usages = await Promise.all(readers.map((node) => shell.readEtcdUsage(node, signal).catch(unanswered)));
      return { hosts, hasServed, usage: usages.every((usage) => usage === 'unused') ? 'unused' : 'used' };
    }),
    saveLog: effect<void, { reader: ReachableNode; taskId: string }>(({ reader, taskId }, signal) =>
      shell.saveDeadMember(reader, taskId, signal),
    ),
    saveSurvivor: effect<void, ChosenSurvivor>((survivor) => store.saveSurvivor(survivor)),
    acceptSnapshot: effect<void, undefined>(() => store.forgetServed()),
    forceNewCluster: effect<string, ReachableNode & { leaves: string | null }>(({ leaves, ...node }, signal) =>
      shell.rebuildEtcd(node, leaves, signal),
    ),
  };
}
