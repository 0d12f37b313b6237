/**
 * Calls a member over HTTP on its peer port, as another member would (etcd, server/etcdserver/api/rafthttp/http.go and
 * api/etcdhttp/peer.go; etcd-io/raft, raftpb/raft.proto).
 */
import protobuf from 'protobufjs/light.js';
import { Agent, request } from 'undici';
import { RegentError, errorMessageOf } from '../../domain/errors.ts';
import type { Leader, MemberStatus } from '../../domain/etcd/leadership.ts';
import { etcdNameOf, peerUrlOf } from '../../domain/etcd/membership.ts';
import type { PeerView } from '../../domain/etcd/recovery-survey.ts';
import type { EtcdEndpoint } from '../../ports/etcd-cluster.ts';
import type { TlsAccess } from '../tls/authority.ts';

/** `MsgTimeoutNow`, which a leader sends to transfer leadership. The follower starts an election at once (Raft dissertation, 3.10). */
const timeoutNow = 14;
const varint = 0;
const requestTimeoutMs = 400;
const maxResponseBytes = 64 * 1024;
/** Members refuse peers of another major version. */
const version = { 'x-server-version': '3.5.0', 'x-min-cluster-version': '3.0.0' };

const hexadecimal = (id: string): string => BigInt(id).toString(16);

const agentFor = ({ authority, certificate, privateKey }: TlsAccess, { address }: EtcdEndpoint): Agent =>
  new Agent({
    // The peer port offers HTTP/2, but then closes the connection.
    allowH2: false,
    maxResponseSize: maxResponseBytes,
    connect: { ca: authority, cert: certificate, key: privateKey, servername: etcdNameOf(address) },
  });

interface PeerMember {
  readonly name?: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs?: readonly string[];
  readonly isLearner?: boolean;
}

/** A member publishes its client URLs through Raft, so it lacks them until it has had a leader. */
export async function peerView(access: TlsAccess, member: EtcdEndpoint, timeoutMs: number): Promise<PeerView | null> {
  const agent = agentFor(access, member);
  const own = peerUrlOf(member.address);
  try {
    const { body, headers } = await request(`${own}/members`, { dispatcher: agent, signal: AbortSignal.timeout(timeoutMs) });
    const members = (await body.json()) as readonly PeerMember[];
    return {
      clusterId: BigInt(`0x${String(headers['x-etcd-cluster-id'])}`).toString(),
      hasJoined: members.some(({ peerURLs, clientURLs = [] }) => peerURLs.includes(own) && clientURLs.length > 0),
      members: members.map(({ name = '', peerURLs, isLearner = false }) => ({ id: '', name, peerUrls: peerURLs, isLearner })),
    };
  } catch {
    return null;
  } finally {
    await agent.destroy();
  }
}

/** Sends `MsgTimeoutNow` on behalf of a dead leader. The member accepts it only in that leader's term. */
export async function callElection(access: TlsAccess, voter: MemberStatus & EtcdEndpoint, deadLeader: Leader): Promise<void> {
  const message = protobuf.Writer.create();
  for (const [field, value] of [timeoutNow, voter.memberId, deadLeader.memberId, deadLeader.raftTerm].entries())
    message.uint32(((field + 1) << 3) | varint).uint64(value);
  const agent = agentFor(access, voter);
  try {
    const { statusCode, body } = await request(`${peerUrlOf(voter.address)}/raft`, {
      dispatcher: agent,
      method: 'POST',
      headers: {
        ...version,
        'content-type': 'application/protobuf',
        'x-server-from': hexadecimal(deadLeader.memberId),
        'x-etcd-cluster-id': hexadecimal(voter.clusterId ?? '0'),
      },
      body: message.finish(),
      signal: AbortSignal.timeout(requestTimeoutMs),
    });
    const responseText = await body.text();
    if (statusCode >= 300) throw new Error(`${statusCode} ${responseText.trim()}`);
  } catch (error) {
    throw new RegentError('REGENT_ETCD_UNREACHABLE', `cannot trigger an election on ${voter.taskId}: ${errorMessageOf(error)}`, {
      cause: error,
      next: 'No action is needed: the election timeout triggers one.',
    });
  } finally {
    await agent.destroy();
  }
}
