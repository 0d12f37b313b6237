/** Completes a command line that has only `--name`, `--etcd` and `--listen`, from the root-only files of a local cluster. */
import { readFileSync } from 'node:fs';
import { isClusterName } from '../domain/settings.ts';

const inheritedOptions = ['etcd', 'etcd-ca', 'etcd-cert', 'etcd-key', 'etcd-login', 'signer', 'pool', 'login-key'] as const;

export type InheritedOptions = Partial<Record<(typeof inheritedOptions)[number], string>>;

/** `null` unless a cluster of that name runs on this machine and `etcd` is its infra etcd. */
export function findLocalCluster(name: string, etcd: string): InheritedOptions | null {
  if (!isClusterName(name)) return null;
  try {
    // The values in the script of the cluster's own gateway contain no character that needs quoting.
    const script = readFileSync(`/run/regent/${name}/service/gateway/run`, 'utf8');
    const options = Object.fromEntries(inheritedOptions.map((flag) => [flag, new RegExp(` --${flag}[= ](\\S+)`).exec(script)?.[1]]));
    return options['etcd'] === etcd.replaceAll('http://', 'https://') ? options : null;
  } catch {
    return null;
  }
}
