/** Where a deployment keeps its files on a host. Every path contains the cluster's name. */
import { join } from 'node:path';
import type { Runtime } from '../../host/program.ts';

export interface HostPaths {
  /** Generated configuration. `undeploy` removes it. */
  readonly config: string;
  /** `undeploy` keeps it. */
  readonly data: string;
  /** Empty after a boot. */
  readonly run: string;
  /** Copies of Regent, node images and engines. `undeploy` removes it. */
  readonly install: string;
  /** Through the link to the current copy, so these paths survive an upgrade. */
  readonly runtime: Runtime;
  /** Contains etcd, etcdctl and etcdutl. */
  readonly etcdFolder: string;
  readonly record: string;
  readonly secrets: string;
  /** The `--config` of the daemon, and of operator commands on a control host. */
  readonly daemonConfig: string;
  readonly keyFile: string;
  /** The share is mounted at `share` below it, unless the `storage` setting names the site's own folder. */
  readonly storage: string;
  readonly units: string;
}

export function hostPaths(name: string, root = '/'): HostPaths {
  const config = join(root, 'etc', `regent-${name}`);
  const data = join(root, 'var/lib', `regent-${name}`);
  const install = join(root, 'opt', `regent-${name}`);
  const sourceDir = join(install, 'current');
  return {
    config,
    data,
    run: join(root, 'run', `regent-${name}`),
    install,
    runtime: { sourceDir, nodeProgram: join(sourceDir, 'node_modules/.bin/node') },
    etcdFolder: join(sourceDir, '.cache/bin'),
    record: join(data, 'deployment.json'),
    secrets: join(data, 'secrets.json'),
    daemonConfig: join(config, 'regent.yaml'),
    keyFile: join(config, 'key'),
    storage: join(data, 'mounts/storage'),
    units: join(root, 'etc/systemd/system'),
  };
}

/** `unitName('lab', 'etcd')` is `regent-lab-etcd.service`. */
export function unitName(cluster: string, unit: string, type: 'service' | 'timer' | 'slice' = 'service'): string {
  return `regent-${cluster}-${unit}.${type}`;
}
