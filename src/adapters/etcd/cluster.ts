/** The etcd cluster inside the containers: its members, and who may serve. */
import type { Etcd3 } from 'etcd3';
import { RegentError } from '../../domain/errors.ts';
import type { MemberStatus } from '../../domain/leadership.ts';
import { clientUrlOf, type ListedMember } from '../../domain/membership.ts';
import { rightKey } from '../../domain/right-to-serve.ts';
import type { EtcdCluster, EtcdEndpoint } from '../../ports/etcd-cluster.ts';
import type { EtcdAuthority } from './authority.ts';
import { EtcdClients } from './clients.ts';
import { callElection } from './peer.ts';

/** Longer than any probe takes, in seconds. */
const probeLeaseS = 60;
/**
 * Questions about members and changes of them wait for a leader where there is none. Asking again soon finds the new leader
 * sooner than waiting does, and a change that happened though its answer was lost shows in the next list.
 */
const membershipTimeoutMs = 700;
/** etcd's words for "ask again": members were not connected long enough, or the learner lags behind. */
const notYet = /unhealthy cluster|can only promote|too many learner|not enough started/i;

const next = 'Check that the containers are running: `./regent status`.';

export function createEtcdCluster(members: Pick<EtcdAuthority, 'issueClient'>): EtcdCluster {
  const clients = new EtcdClients(members);

  const soon = (): { deadline: number } => ({ deadline: Date.now() + membershipTimeoutMs });

  /** Asks one endpoint after the other until one answers; a refusal is an answer. What was asked, the caller says. */
  async function ask<T>(endpoints: readonly EtcdEndpoint[], call: (client: Etcd3) => Promise<T>): Promise<T> {
    let failure: unknown = new Error('no etcd member is known yet');
    for (const { address } of endpoints) {
      try {
        return await call(clients.at(address));
      } catch (error) {
        const words = error instanceof Error ? error.message : String(error);
        if (notYet.test(words)) throw new RegentError('REGENT_ETCD_NOT_YET', `etcd reports: ${words}`, { cause: error });
        failure = error;
      }
    }
    throw new RegentError('REGENT_ETCD_UNREACHABLE', sayFailure(failure), { cause: failure, next });
  }

  async function list(endpoints: readonly EtcdEndpoint[], linearizable: boolean): Promise<readonly ListedMember[]> {
    const { members } = await ask(endpoints, (client) => client.cluster.memberList({ linearizable }, soon()));
    return members.map(({ ID, name, peerURLs, isLearner }): ListedMember => ({ id: ID, name, peerUrls: peerURLs, isLearner }));
  }

  return {
    async statuses(endpoints, timeoutMs, isEnough = () => false) {
      const answers: MemberStatus[] = [];
      await new Promise<void>((enough) => {
        const asked = endpoints.map(async ({ taskId, address }) => {
          try {
            const { header, leader, raftTerm, raftIndex, isLearner, errors } = await clients.at(address).maintenance.status({
              deadline: Date.now() + timeoutMs,
            });
            answers.push({
              taskId,
              memberId: header.member_id,
              leaderId: leader,
              raftTerm,
              isLearner,
              raftIndex,
              clusterId: header.cluster_id,
              alarms: errors.flatMap((words) => /alarm:(\w+)/.exec(words)?.[1] ?? []),
            });
            if (isEnough(answers)) enough();
          } catch {
            // It is left out.
          }
        });
        void Promise.all(asked).then(() => enough());
      });
      return inOrder(endpoints, answers);
    },

    async members(endpoints) {
      // Through the leader: a member that is cut off would list what it knew before.
      return list(endpoints, true);
    },

    membersKnownTo: (endpoint) => list([endpoint], false),

    async addLearner(endpoints, peerUrl) {
      await ask(endpoints, (client) => client.cluster.memberAdd({ peerURLs: [peerUrl], isLearner: true }, soon()));
    },

    async promote(endpoints, memberId) {
      await ask(endpoints, (client) => client.cluster.memberPromote({ ID: memberId }, soon()));
    },

    async remove(endpoints, memberId) {
      await ask(endpoints, (client) => client.cluster.memberRemove({ ID: memberId }, soon()));
    },

    async moveLeader(leader, memberId) {
      await ask([leader], (client) => client.maintenance.moveLeader({ targetID: memberId }));
    },

    callElection: (voter, ended) => callElection(clients.access, voter, ended),

    async readRight(endpoints) {
      const { kvs } = await ask(endpoints, (client) => client.get(rightKey).options(soon()).exec());
      const [standing] = kvs;
      return { holder: standing?.value.toString() || null, revision: standing?.mod_revision ?? '0' };
    },

    async giveRight(endpoints, holder, revision) {
      const { succeeded, header } = await ask(endpoints, (client) =>
        despiteQuota(client, soon, () =>
          client
            .if(rightKey, 'Mod', '==', Number(revision))
            .then(client.put(rightKey).value(holder ?? ''))
            .options(soon())
            .commit(),
        ),
      );
      if (!succeeded) throw new RegentError('REGENT_ETCD_NOT_YET', 'the serving lease was granted to another container meanwhile');
      return header.revision;
    },

    async putThroughOneGetThroughAll(endpoints, key, value) {
      const [first] = endpoints;
      if (first === undefined) throw new RegentError('REGENT_ETCD_UNREACHABLE', 'no etcd member is known yet');
      // Where this program ends before it deletes the key, or the member dies, the key goes with its lease.
      const lease = clients.at(first.address).lease(probeLeaseS, { autoKeepAlive: false });
      await lease
        .put(key)
        .value(value)
        .catch((error: unknown) => {
          throw unreachable(first.address, error);
        });
      try {
        const read = await Promise.all(
          endpoints.map(({ address }) =>
            clients
              .at(address)
              .get(key)
              .string()
              .catch((error: unknown) => {
                throw unreachable(address, error);
              }),
          ),
        );
        const wrong = endpoints.filter((_, k) => read[k] !== value).map(({ taskId }) => taskId);
        if (wrong.length > 0) throw new RegentError('REGENT_ETCD_UNREACHABLE', `${wrong.join(', ')} returned a different value`);
      } finally {
        await lease.revoke().catch(() => undefined);
      }
    },

    forget: (address) => clients.forget(address),

    close: () => Promise.resolve(clients.close()),
  };
}

/** The container's upkeep can raise the alarm again between two attempts. */
const quotaAttempts = 4;

/** Clears the quota alarm for one write. etcd's own quota leaves room for it, and regent_etcd_space.py raises the alarm again. */
async function despiteQuota<T>(client: Etcd3, soon: () => { deadline: number }, write: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await write();
    } catch (error) {
      if (attempt === quotaAttempts || !String(error).includes('database space exceeded')) throw error;
    }
    const { alarms } = await client.maintenance.alarm({ action: 'Get' }, soon());
    for (const { memberID } of alarms) await client.maintenance.alarm({ action: 'Deactivate', alarm: 'Nospace', memberID }, soon());
  }
}

/** In the order of the endpoints, whichever answered first. An answer that comes later is not in it. */
function inOrder(endpoints: readonly EtcdEndpoint[], answers: readonly MemberStatus[]): readonly MemberStatus[] {
  return endpoints.flatMap(({ taskId }) => answers.find((answer) => answer.taskId === taskId) ?? []);
}

/** For a question to one member: which one did not answer. */
function unreachable(address: string, error: unknown): RegentError {
  return new RegentError('REGENT_ETCD_UNREACHABLE', `the etcd member at ${clientUrlOf(address)}: ${sayFailure(error)}`, {
    cause: error,
    next,
  });
}

/** gRPC's words for "no answer", and ours for "no member known"; anything else is what etcd itself says. */
/** The last of them is what grpc-js says where a server ends within an answer. */
const unanswered = /DEADLINE_EXCEEDED|UNAVAILABLE|no etcd member is known yet|Received HTTP status code/;

/** Why a request failed, without times and addresses, which differ at every try: the same trouble is told in the same words. */
export function sayFailure(failure: unknown): string {
  const words = failure instanceof Error ? failure.message : String(failure);
  if (!unanswered.test(words)) return `etcd refuses: ${words.replace(/^\d+ [A-Z_]+: /, '')}`;
  return `etcd does not answer: ${briefly(words)}`;
}

function briefly(words: string): string {
  return words
    .replace(/^(\d+ )?DEADLINE_EXCEEDED.*/s, 'no answer in time')
    .replace(/^(\d+ )?UNAVAILABLE.*?(E[A-Z]{4,}).*/s, 'no connection ($2)')
    .replace(/^(\d+ )?(UNAVAILABLE|UNKNOWN: Received HTTP).*/s, 'the connection ended');
}
