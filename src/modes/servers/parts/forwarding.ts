/** Containers need IP forwarding. A host that had it off must not become a router for the site's network. */
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Placement, Unit } from '../part.ts';
import { unitName, type HostPaths } from '../paths.ts';
import { serviceFile } from '../unit-file.ts';
import { meshDevice } from './mesh.ts';
import { script } from './support.ts';

const sysctl = '/proc/sys/net/ipv4/ip_forward';
const markerName = 'forwarding-was-off';

export const forwardingMarker = (paths: HostPaths): string => join(paths.config, markerName);

/** Another cluster on this host may be why it is on now, and may be removed first. */
export const wasForwardingOff = (paths: HostPaths): boolean =>
  globSync(join('regent-*', markerName), { cwd: dirname(paths.config) }).length > 0 || readFileSync(sysctl, 'utf8') === '0\n';

/** Turns forwarding off if it was off originally, unless a container engine or another cluster now needs it. */
export function restoreForwarding(paths: HostPaths): void {
  const isNeeded = globSync(['*/bridge', 'regent-wg*', 'cali*'], { cwd: '/sys/class/net' }).length > 0;
  if (existsSync(forwardingMarker(paths)) && !isNeeded) writeFileSync(sysctl, '0');
}

/** Restores forwarding on the cluster's links after the site's sysctl files have disabled it. The real Felix sets it only at its start. */
export function forwardingUnit({ deployment: { name }, paths }: Placement): Unit {
  const text = serviceFile({
    description: `IP forwarding of ${name}`,
    program: { command: script(paths, 'keep-forwarding', meshDevice(name)) },
    after: [unitName(name, 'firewall')],
  });
  return { name: unitName(name, 'forwarding'), text };
}
