/** The files that tell a container's programs about the `egress` setting. They enforce nothing. */
import { isProxied } from '../../domain/egress/rules.ts';
import { nameAt } from '../../domain/containers/naming.ts';
import { sizes } from '../../domain/changes/operator-commands.ts';
import type { Node } from '../../ports/node-shell.ts';
import type { NodeFile } from './credentials.ts';

export interface EgressOptions {
  readonly clusterName: string;
  /** The `egress` setting, read at each installation. Default: direct. */
  readonly egress?: () => readonly string[];
}

/** The image's `egress` service. */
const relayUrl = 'http://127.0.0.1:3128';

/** The variables are the same for `none` and for any list, so that a change reaches running kernels. */
export function egressFiles({ taskId, address }: Node, { clusterName, egress }: EgressOptions): readonly NodeFile[] {
  const entries = egress?.() ?? ['direct'];
  const names = Array.from({ length: sizes.most }, (_, k) => nameAt(clusterName, k));
  // The other containers' addresses and task ids need no entry, because the relay connects to them directly.
  const local = ['localhost', '127.0.0.1', '::1', '0.0.0.0', address, taskId, ...names].join(',');
  const proxy = Object.entries({ http_proxy: relayUrl, https_proxy: relayUrl, no_proxy: local });
  const variables = [
    ...proxy.flatMap(([name, value]) => [`${name}=${value}\n`, `${name.toUpperCase()}=${value}\n`]),
    // Make DNS lookups fail at once: no name server is reachable, but Mesos' containerizer copies the host's resolv.conf.
    'RES_OPTIONS=attempts:0\n',
  ];
  return [
    { path: '/etc/regent/egress', text: isProxied(entries) ? 'proxy' : 'none', mode: '644' },
    { path: '/etc/regent/egress.env', text: entries.includes('direct') ? '' : variables.join(''), mode: '644' },
  ];
}
