/** Completes a command line that has only `--name`, `--etcd` and `--listen`, from the root-only files of a local cluster. */
import { readFileSync } from 'node:fs';
import { isClusterName } from '../domain/settings.ts';

const inheritedOptions = ['etcd', 'etcd-ca', 'etcd-cert', 'etcd-key', 'etcd-login', 'signer', 'pool', 'login-key'] as const;

export interface InheritedOptions {
  readonly options: Partial<Record<(typeof inheritedOptions)[number], string>>;
  /** Whether it was started by a release that does not sign routes (state format 1). */
  readonly isUnsigned: boolean;
}

/** `null` unless a cluster of that name runs on this machine and `etcd` is its infra etcd. */
export function findLocalCluster(name: string, etcd: string): InheritedOptions | null {
  if (!isClusterName(name)) return null;
  try {
    const read = (file: string): string => readFileSync(`/run/regent/${name}/${file}`, 'utf8');
    const { infraEtcd, pool } = JSON.parse(read('rig.json')) as { readonly infraEtcd: unknown; readonly pool: string };
    if (Array.isArray(infraEtcd)) return infraEtcd.join(',') === etcd ? { options: { pool }, isUnsigned: true } : null;
    // The values in the script of the cluster's own gateway contain no character that needs quoting.
    const script = read('service/gateway/run');
    const options = Object.fromEntries(inheritedOptions.map((flag) => [flag, new RegExp(` --${flag}[= ](\\S+)`).exec(script)?.[1]]));
    return options['etcd'] === etcd.replaceAll('http://', 'https://') ? { options, isUnsigned: false } : null;
  } catch {
    return null;
  }
}
