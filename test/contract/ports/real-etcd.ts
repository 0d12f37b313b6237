/** Real etcd processes on loopback. Each has its own address, so that all can use the standard ports. */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { EtcdAuthority } from '../../../src/adapters/etcd/authority.ts';
import { Deadline } from '../../support/deadline.ts';
import type { Node } from '../../../src/ports/node-shell.ts';
import { etcdProgram } from '../servers.ts';

export const etcdctl = join(dirname(etcdProgram), 'etcdctl');

export interface EtcdProcess {
  readonly child: ChildProcess;
  readonly folder: string;
}

/**
 * @param address in 127.0.0.0/8; clients connect to port 2379, peers to 2380
 * @param authority if given, etcd uses TLS and requires this CA's client certificates, as in a container
 */
export function spawnEtcd(name: string, address: string, extraArgs: readonly string[], authority?: EtcdAuthority): EtcdProcess {
  const folder = mkdtempSync(join(tmpdir(), 'regent-etcd-'));
  const scheme = authority === undefined ? 'http' : 'https';
  const child = spawn(
    etcdProgram,
    [
      '--name',
      name,
      '--data-dir',
      join(folder, 'data'),
      '--log-level',
      'error',
      '--unsafe-no-fsync',
      '--heartbeat-interval',
      '50',
      '--election-timeout',
      '500',
      '--listen-client-urls',
      `${scheme}://${address}:2379`,
      '--advertise-client-urls',
      `${scheme}://${address}:2379`,
      '--listen-peer-urls',
      `${scheme}://${address}:2380`,
      '--initial-advertise-peer-urls',
      `${scheme}://${address}:2380`,
      ...(authority === undefined ? [] : tlsOptions(folder, authority, { taskId: name, address })),
      ...extraArgs,
    ],
    { stdio: 'ignore' },
  );
  return { child, folder };
}

function tlsOptions(folder: string, authority: EtcdAuthority, node: Node): readonly string[] {
  const own = join(folder, 'own.pem');
  const trusted = join(folder, 'authority.pem');
  writeFileSync(own, authority.issueMember(node));
  writeFileSync(trusted, authority.certificate);
  return ['', 'peer-'].flatMap((side) => [
    `--${side}client-cert-auth`,
    `--${side}trusted-ca-file=${trusted}`,
    `--${side}cert-file=${own}`,
    `--${side}key-file=${own}`,
  ]);
}

export async function stopEtcdProcess({ child, folder }: EtcdProcess): Promise<void> {
  if (child.exitCode === null && child.signalCode === null) {
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await ended;
  }
  rmSync(folder, { recursive: true, force: true });
}

/** Retries until the function succeeds. On timeout, throws its last error. */
export async function eventually<T>(attempt: () => Promise<T>, withinMs = 20_000): Promise<T> {
  const deadline = new Deadline(withinMs);
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (deadline.isOver) throw error;
      await pause(50);
    }
  }
}
