/**
 * A message of Raft to a member, as its peers send it: an HTTP request at the members' own port, the message in protobuf (etcd,
 * server/etcdserver/api/rafthttp/http.go; etcd-io/raft, raftpb/raft.proto).
 */
import protobuf from 'protobufjs/light.js';
import { Agent, request } from 'undici';
import { RegentError, wordsOf } from '../../domain/errors.ts';
import type { Leader, MemberStatus } from '../../domain/leadership.ts';
import { etcdNameOf, peerUrlOf } from '../../domain/membership.ts';
import type { EtcdEndpoint } from '../../ports/etcd-cluster.ts';
import type { TlsAccess } from '../tls/authority.ts';

/** The type `MsgTimeoutNow`: a leader that hands over sends it, and the follower calls an election at once (Raft dissertation, 3.10). */
const timeoutNow = 14;
const varint = 0;
const answersWithinMs = 400;
/** Members refuse peers of another major version. */
const version = { 'x-server-version': '3.5.0', 'x-min-cluster-version': '3.0.0' };

const hexadecimal = (id: string): string => BigInt(id).toString(16);

/** Sends `MsgTimeoutNow` in the name of a leader that has ended. The member takes it in that leader's term alone. */
export async function callElection(access: TlsAccess, voter: MemberStatus & EtcdEndpoint, ended: Leader): Promise<void> {
  const message = protobuf.Writer.create();
  for (const [field, value] of [timeoutNow, voter.memberId, ended.memberId, ended.raftTerm].entries())
    message.uint32(((field + 1) << 3) | varint).uint64(value);
  const { authority, certificate, privateKey } = access;
  const tls = { ca: authority, cert: certificate, key: privateKey, servername: etcdNameOf(voter.address) };
  const agent = new Agent({ connect: tls });
  try {
    const { statusCode, body } = await request(`${peerUrlOf(voter.address)}/raft`, {
      dispatcher: agent,
      method: 'POST',
      headers: {
        ...version,
        'content-type': 'application/protobuf',
        'x-server-from': hexadecimal(ended.memberId),
        'x-etcd-cluster-id': hexadecimal(voter.clusterId ?? '0'),
      },
      body: message.finish(),
      signal: AbortSignal.timeout(answersWithinMs),
    });
    const said = await body.text();
    if (statusCode >= 300) throw new Error(`${statusCode} ${said.trim()}`);
  } catch (error) {
    throw new RegentError('REGENT_ETCD_UNREACHABLE', `cannot trigger an election on ${voter.taskId}: ${wordsOf(error)}`, {
      cause: error,
      next: 'No action is needed: the election timeout triggers one.',
    });
  } finally {
    await agent.destroy();
  }
}
