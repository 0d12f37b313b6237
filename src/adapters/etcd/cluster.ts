/** The etcd cluster inside the containers: membership and the serving lease. */
import type { Etcd3 } from 'etcd3';
import { RegentError } from '../../domain/errors.ts';
import type { MemberStatus } from '../../domain/etcd/leadership.ts';
import { clientUrlOf, type ListedMember } from '../../domain/etcd/membership.ts';
import { servingLeaseKey } from '../../domain/jupyter/serving-lease.ts';
import type { EtcdCluster, EtcdEndpoint } from '../../ports/etcd-cluster.ts';
import { stretch } from '../timeouts.ts';
import type { EtcdAuthority } from './authority.ts';
import { EtcdClients } from './clients.ts';
import { callElection, peerView } from './peer.ts';
import { pollStatus } from './status-poll.ts';

/** The TTL of a probe's key in seconds, longer than any probe takes. */
const probeLeaseS = 60;
/**
 * Membership requests block while there is no leader. A short timeout and a retry find the new leader sooner than waiting does. If a change
 * was applied but its response was lost, the next member list shows it.
 */
const membershipTimeoutMs = 700;
/** etcd's retryable errors: the members have not been connected for long enough, or the learner lags behind. */
const retryableErrors = /unhealthy cluster|can only promote|too many learner|not enough started/i;

const next = 'Check that the containers are running: `./regent status`.';

export function createEtcdCluster(members: Pick<EtcdAuthority, 'issueClient'>): EtcdCluster {
  const clients = new EtcdClients(members);
  // etcd3 closes all of a client's connections after a timeout. A late poll must not cost the next write a TLS handshake.
  const pollers = new EtcdClients({ issueClient: () => clients.access });

  const shortDeadline = (): { deadline: number } => ({ deadline: Date.now() + stretch(membershipTimeoutMs) });

  /**
   * Tries the endpoints in order until one succeeds. A retryable refusal is thrown at once. The caller names the operation in its error.
   */
  async function tryEndpoints<T>(endpoints: readonly EtcdEndpoint[], call: (client: Etcd3) => Promise<T>): Promise<T> {
    let failure: unknown = new Error('no etcd member is known yet');
    for (const { address } of endpoints) {
      try {
        return await call(clients.at(address));
      } catch (error) {
        const message = error instanceof Error ? error.message : String(error);
        if (retryableErrors.test(message)) throw new RegentError('REGENT_ETCD_NOT_YET', `etcd reports: ${message}`, { cause: error });
        failure = error;
      }
    }
    throw new RegentError('REGENT_ETCD_UNREACHABLE', describeEtcdFailure(failure), { cause: failure, next });
  }

  async function statusOf({ taskId, address }: EtcdEndpoint, timeoutMs: number): Promise<MemberStatus | null> {
    const status = await pollStatus(pollers.at(address), timeoutMs);
    if (status === null) return null;
    const { header, leader: leaderId, raftTerm, raftIndex, isLearner } = status;
    const { member_id: memberId, cluster_id: clusterId, revision } = header;
    const alarms = status.errors.flatMap((message) => /alarm:(\w+)/.exec(message)?.[1] ?? []);
    return { taskId, memberId, leaderId, raftTerm, raftIndex, isLearner, revision, clusterId, alarms };
  }

  async function list(endpoints: readonly EtcdEndpoint[], linearizable: boolean): Promise<readonly ListedMember[]> {
    const { members } = await tryEndpoints(endpoints, (client) => client.cluster.memberList({ linearizable }, shortDeadline()));
    return members.map(({ ID, name, peerURLs, isLearner }): ListedMember => ({ id: ID, name, peerUrls: peerURLs, isLearner }));
  }

  return {
    async statuses(endpoints, timeoutMs, isEnough = () => false) {
      const responses: MemberStatus[] = [];
      await new Promise<void>((resolve) => {
        const requests = endpoints.map(async (endpoint) => {
          const status = await statusOf(endpoint, timeoutMs).catch(() => null);
          if (status === null) return;
          responses.push(status);
          if (isEnough(responses)) resolve();
        });
        void Promise.all(requests).then(() => resolve());
      });
      return inOrder(endpoints, responses);
    },

    async members(endpoints) {
      // The read is linearizable, because a partitioned member would return a stale list.
      return list(endpoints, true);
    },

    membersKnownTo: (endpoint) => list([endpoint], false),

    peerView: (endpoint) => peerView(clients.access, endpoint, stretch(membershipTimeoutMs)),

    async addLearner(endpoints, peerUrl) {
      await tryEndpoints(endpoints, (client) => client.cluster.memberAdd({ peerURLs: [peerUrl], isLearner: true }, shortDeadline()));
    },

    async promote(endpoints, memberId) {
      await tryEndpoints(endpoints, (client) => client.cluster.memberPromote({ ID: memberId }, shortDeadline()));
    },

    async remove(endpoints, memberId) {
      await tryEndpoints(endpoints, (client) => client.cluster.memberRemove({ ID: memberId }, shortDeadline()));
    },

    async moveLeader(leader, memberId) {
      await tryEndpoints([leader], (client) => client.maintenance.moveLeader({ targetID: memberId }));
    },

    callElection: (voter, deadLeader) => callElection(clients.access, voter, deadLeader),

    async readLease(endpoints) {
      const { kvs } = await tryEndpoints(endpoints, (client) => client.get(servingLeaseKey).options(shortDeadline()).exec());
      const [current] = kvs;
      return { holder: current?.value.toString() || null, revision: current?.mod_revision ?? '0' };
    },

    async grantLease(endpoints, holder, revision) {
      const { succeeded, header } = await tryEndpoints(endpoints, (client) =>
        despiteQuota(client, shortDeadline, () =>
          client
            .if(servingLeaseKey, 'Mod', '==', Number(revision))
            .then(client.put(servingLeaseKey).value(holder ?? ''))
            .options(shortDeadline())
            .commit(),
        ),
      );
      if (!succeeded) throw new RegentError('REGENT_ETCD_NOT_YET', 'the serving lease was granted to another container meanwhile');
      return header.revision;
    },

    async putThroughOneGetThroughAll(endpoints, key, value) {
      const [first] = endpoints;
      if (first === undefined) throw new RegentError('REGENT_ETCD_UNREACHABLE', 'no etcd member is known yet');
      // The lease deletes the key if this process exits or the member dies before the probe finishes.
      const lease = clients.at(first.address).lease(probeLeaseS, { autoKeepAlive: false });
      await lease.put(key).value(value).catch(unreachable(first.address));
      try {
        const read = await Promise.all(endpoints.map(({ address }) => clients.at(address).get(key).string().catch(unreachable(address))));
        const wrong = endpoints.filter((_, k) => read[k] !== value).map(({ taskId }) => taskId);
        if (wrong.length > 0) throw new RegentError('REGENT_ETCD_UNREACHABLE', `${wrong.join(', ')} returned a different value`);
      } finally {
        await lease.revoke().catch(() => undefined);
      }
    },

    forget: (address) => [clients, pollers].forEach((pool) => pool.forget(address)),

    close: () => Promise.resolve([clients, pollers].forEach((pool) => pool.close())),
  };
}

/** The container's space monitor can raise the alarm again between two attempts. */
const quotaAttempts = 4;

/** Clears the quota alarm for one write. etcd's own quota leaves room for it, and etcd/space.py raises the alarm again. */
async function despiteQuota<T>(client: Etcd3, shortDeadline: () => { deadline: number }, write: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await write();
    } catch (error) {
      if (attempt === quotaAttempts || !String(error).includes('database space exceeded')) throw error;
    }
    const { alarms } = await client.maintenance.alarm({ action: 'Get' }, shortDeadline());
    for (const { memberID } of alarms)
      await client.maintenance.alarm({ action: 'Deactivate', alarm: 'Nospace', memberID }, shortDeadline());
  }
}

/** Copies the statuses in endpoint order, so that a late response cannot change the result. */
function inOrder(endpoints: readonly EtcdEndpoint[], responses: readonly MemberStatus[]): readonly MemberStatus[] {
  return endpoints.flatMap(({ taskId }) => responses.find((response) => response.taskId === taskId) ?? []);
}

/** Returns a handler that rethrows the error of a request to one member, naming the member. */
function unreachable(address: string): (cause: unknown) => never {
  return (cause) => {
    throw new RegentError('REGENT_ETCD_UNREACHABLE', `the etcd member at ${clientUrlOf(address)}: ${describeEtcdFailure(cause)}`, {
      cause,
      next,
    });
  };
}

/**
 * Failures that mean "no response", in gRPC's wording or ours. Any other message comes from etcd itself.
 * grpc-js reports "Received HTTP status code" if the server exits during a response.
 */
const noResponse = /DEADLINE_EXCEEDED|UNAVAILABLE|no etcd member is known yet|Received HTTP status code/;

/** Describes a failure without durations and addresses, which differ between attempts, so that repeats produce the same message. */
export function describeEtcdFailure(failure: unknown): string {
  const message = failure instanceof Error ? failure.message : String(failure);
  if (!noResponse.test(message)) return `etcd refuses: ${message.replace(/^\d+ [A-Z_]+: /, '')}`;
  return `etcd does not answer: ${summarize(message)}`;
}

function summarize(message: string): string {
  return message
    .replace(/^(\d+ )?DEADLINE_EXCEEDED.*/s, 'no answer in time')
    .replace(/^(\d+ )?UNAVAILABLE.*?(E[A-Z]{4,}).*/s, 'no connection ($2)')
    .replace(/^(\d+ )?(UNAVAILABLE|UNKNOWN: Received HTTP).*/s, 'the connection ended');
}
