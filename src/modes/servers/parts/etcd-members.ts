/** Membership of the infra etcd. A member is removed before its successor is added, so the quorum stays at two. */
import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { accepts } from '../../../util/accepts.ts';
import { infraClientUrl, infraPeerUrl } from '../../../host/infra-etcd.ts';
import { controlHosts, type Host } from '../deployment.ts';
import type { HookContext } from '../part.ts';
import { unitName, type HostPaths } from '../paths.ts';
import { tlsFiles } from './certificates.ts';
import { otherControlHosts, retryMembershipChange } from './support.ts';
import { succeeds } from '../../../util/attempt.ts';

const failure = 'cannot change the members of the infra etcd';

interface Member {
  readonly id: string;
  readonly peerUrl: string;
  readonly hasStarted: boolean;
}

export const memberName = ({ index }: Host): string => `host${index}`;
export const etcdDataFolder = (paths: HostPaths): string => join(paths.data, 'infra-etcd');

function etcdctl({ paths, run }: HookContext, servers: readonly Host[], args: readonly string[]): Promise<string> {
  const { ca, root } = tlsFiles(paths);
  const endpoints = servers.map(({ meshAddress }) => infraClientUrl(meshAddress)).join(',');
  return run(join(paths.etcdFolder, 'etcdctl'), [`--endpoints=${endpoints}`, `--cacert=${ca}`, `--cert=${root}`, `--key=${root}`, ...args]);
}

async function findMember(context: HookContext, servers: readonly Host[], host: Host): Promise<Member | undefined> {
  return (await etcdctl(context, servers, ['member', 'list']))
    .split('\n')
    .map((line) => line.split(', '))
    .map(([id = '', , , peerUrl = '', clientUrl = '']) => ({ id, peerUrl, hasStarted: clientUrl !== '' }))
    .find(({ peerUrl }) => peerUrl === infraPeerUrl(host.meshAddress));
}

export async function removeDeparted(context: HookContext): Promise<void> {
  for (const departed of context.deployment.departed)
    await retryMembershipChange(failure, async () => {
      const member = await findMember(context, [context.host], departed);
      if (member === undefined) return;
      await etcdctl(context, [context.host], ['member', 'remove', member.id]);
      context.report(`removed the etcd member of ${departed.name}`);
    });
}

/**
 * Registers this host if it has no data: it is new, or it has lost its log and must not vote under its old id.
 *
 * @returns etcd's `initial-cluster-state`
 */
export async function joinCluster(context: HookContext): Promise<'new' | 'existing'> {
  const { deployment, host, paths, run } = context;
  if (globSync(join(etcdDataFolder(paths), 'member/wal/*.wal')).length > 0) return 'existing';
  const others = otherControlHosts(context);
  const areRunning = (await Promise.all(others.map(({ meshAddress }) => accepts(meshAddress, 2379)))).every(Boolean);
  if (!areRunning && controlHosts(deployment).every(({ isInitial }) => isInitial)) return 'new';
  await succeeds(run('systemctl', ['stop', unitName(deployment.name, 'infra-etcd')]));
  await retryMembershipChange(failure, async () => {
    const member = await findMember(context, others, host);
    if (member?.hasStarted === false) return;
    if (member !== undefined) await etcdctl(context, others, ['member', 'remove', member.id]);
    await etcdctl(context, others, ['member', 'add', memberName(host), `--peer-urls=${infraPeerUrl(host.meshAddress)}`]);
    context.report('added an etcd member');
  });
  // Both other members have accepted the change, so they hold all data.
  rmSync(join(etcdDataFolder(paths), 'member'), { recursive: true, force: true });
  return 'existing';
}
