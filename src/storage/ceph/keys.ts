/** The keys with which Ceph's programs authenticate each other. */
import { randomBytes } from 'node:crypto';
import { daemonName, replicasOf, type CephHost } from './host.ts';

/** A host without a replica gets only `client`. */
export const keyNames = ['mon', 'osd', 'mds', 'admin', 'client'] as const;
export type CephKeys = Readonly<Partial<Record<(typeof keyNames)[number], string>>>;

/** AES-256. Type 1 allows an authentication bypass (CVE-2025-30156), and new monitors refuse it. */
const keyType = 2;
const keyBytes = 32;

/** Ceph's encoding: the type, a creation time of 0, the length, and the secret. */
function createKey(): string {
  const header = Buffer.alloc(12);
  header.writeUInt16LE(keyType, 0);
  header.writeUInt16LE(keyBytes, 10);
  return Buffer.concat([header, randomBytes(keyBytes)]).toString('base64');
}

export const createKeys = (): CephKeys => Object.fromEntries(keyNames.map((name) => [name, createKey()]));

export function keyringOf(host: CephHost, keys: CephKeys): string {
  const entry = (entity: string, key: string | undefined, capabilities: Readonly<Record<string, string>> = {}): string => {
    const lines = Object.entries(capabilities).map(([daemon, allowed]) => `caps ${daemon} = "${allowed}"\n`);
    return key === undefined ? '' : `[${entity}]\nkey = ${key}\n${lines.join('')}`;
  };
  return [
    entry('mon.', keys.mon, { mon: 'allow *' }),
    entry('client.admin', keys.admin, { mon: 'allow *', osd: 'allow *', mds: 'allow *' }),
    // Without `f`, a full store answers a create or a rename with EACCES, and so could not even be mounted.
    entry('client.share', keys.client, { mon: 'allow r', osd: 'allow rw pool=data', mds: 'allow rwf' }),
    ...replicasOf(host).flatMap((member) => [
      entry(`osd.${member.replica}`, keys.osd, { mon: 'allow profile osd', osd: 'allow *', mgr: 'allow profile osd' }),
      entry(`mds.${daemonName(member)}`, keys.mds, { mon: 'allow profile mds', osd: 'allow rwx', mds: 'allow' }),
    ]),
  ].join('');
}
