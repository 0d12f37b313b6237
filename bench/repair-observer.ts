/** Times a repair from outside a cluster, through its Docker engine, its containers' files and its etcd. Needs root. */
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import Docker from 'dockerode';
import { Etcd3 } from 'etcd3';
import { etcdNameOf } from '../src/domain/etcd/membership.ts';
import { chooseFollower, isRepaired, type Member } from './repair-condition.ts';

const pollMs = 20;
const timeoutMs = 120_000;

export interface Container {
  readonly id: string;
  readonly address: string;
  readonly pid: number;
}

/**
 * Kills a follower and returns the milliseconds until `isRepaired` holds.
 *
 * @param kill sends SIGKILL. It may also do the repair; the clock does not wait for it.
 * @throws if the leader changes, because the round would then include an election
 */
export async function timeRepair(dockerHost: string, round: number, kill: (victim: Container) => Promise<unknown>): Promise<number> {
  const engine = new Docker({ socketPath: dockerHost.replace('unix://', '') });
  const before = await listContainers(engine);
  const leader = await findLeader(before);
  const killed = chooseFollower(
    before.map(({ address }) => address),
    leader.address,
    round,
  );
  const victim = before.find(({ address }) => address === killed) as Container;
  const etcd = connect(leader);
  try {
    const { raftTerm } = await etcd.maintenance.status();
    let containers: readonly Container[] = before.filter((container) => container !== victim);
    const beganMs = performance.now();
    const observe = async (): Promise<number> => {
      for (; performance.now() - beganMs < timeoutMs; await pause(pollMs)) {
        const members = await listMembers(etcd);
        const isUnknown = ({ address }: Member): boolean => address !== killed && !containers.some((known) => known.address === address);
        if (members.some(isUnknown)) containers = await listContainers(engine);
        const hostsFiles = new Map(containers.map(({ address, pid }) => [address, readFileSync(`/proc/${pid}/root/etc/hosts`, 'utf8')]));
        if (isRepaired({ members, hostsFiles }, killed)) return performance.now() - beganMs;
      }
      throw new Error(`${killed} was not replaced within ${timeoutMs / 1000} s`);
    };
    const [tookMs] = await Promise.all([observe(), kill(victim)]);
    if ((await etcd.maintenance.status()).raftTerm !== raftTerm) throw new ElectionError('etcd held an election during the repair');
    return tookMs;
  } finally {
    etcd.close();
  }
}

export class ElectionError extends Error {}

async function listContainers(engine: Docker): Promise<readonly Container[]> {
  const running = await Promise.all((await engine.listContainers()).map(({ Id }) => engine.getContainer(Id).inspect()));
  return running.map(({ Id: id, State: { Pid: pid } }) => {
    const local = readFileSync(`/proc/${pid}/net/fib_trie`, 'utf8').matchAll(/([\d.]+)\n\s+\/32 host LOCAL/g);
    const address = [...local].map(([, found = '']) => found).find((found) => !found.startsWith('127.'));
    if (address === undefined) throw new Error(`container ${id} has no address`);
    return { id, pid, address };
  });
}

async function findLeader(containers: readonly Container[]): Promise<Container> {
  for (const container of containers) {
    const etcd = connect(container);
    const { header, leader } = await etcd.maintenance.status().finally(() => etcd.close());
    if (header.member_id === leader) return container;
  }
  throw new Error('etcd has no leader');
}

async function listMembers(etcd: Etcd3): Promise<readonly Member[]> {
  const { members } = await etcd.cluster.memberList({});
  return members.map(({ peerURLs: [url = ''], isLearner }) => ({ address: new URL(url).hostname, isVoter: !isLearner }));
}

/** Uses the member's own certificate if it has one. The script's etcd has no TLS. */
function connect({ address, pid }: Container): Etcd3 {
  const folder = `/proc/${pid}/root/etc/regent`;
  if (!existsSync(`${folder}/etcd.pem`)) return new Etcd3({ hosts: `http://${address}:2379` });
  const identity = readFileSync(`${folder}/etcd.pem`);
  return new Etcd3({
    hosts: `https://${address}:2379`,
    credentials: { rootCertificate: readFileSync(`${folder}/etcd_ca.pem`), certChain: identity, privateKey: identity },
    grpcOptions: { 'grpc.ssl_target_name_override': etcdNameOf(address) },
  });
}
