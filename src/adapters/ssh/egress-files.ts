/** The files that tell a container's programs about the `egress` setting. They enforce nothing. */
import { gatewayAddress } from '../../domain/egress/routes.ts';
import { hostName, isProxied, parseRule } from '../../domain/egress/rules.ts';
import { nameAt } from '../../domain/containers/naming.ts';
import { sizes } from '../../domain/changes/operator-commands.ts';
import type { Node } from '../../ports/node-shell.ts';
import type { NodeFile } from './credentials.ts';

export interface EgressOptions {
  readonly clusterName: string;
  /** The `egress` setting, read at each installation. Default: direct. */
  readonly egress?: () => readonly string[];
  /** Whether `egress-mode` is `routed`. */
  readonly isRouted?: boolean;
  /** Whether `egress-proxy` is set. */
  readonly hasSiteProxy?: boolean;
}

/** The image's `egress` service. */
const relayUrl = 'http://127.0.0.1:3128';

/** Returns a container's egress files. The variables of `none` also work with any list, so that a change reaches running kernels. */
export function egressFiles({ taskId, address }: Node, options: EgressOptions): readonly NodeFile[] {
  const { clusterName, isRouted = false, hasSiteProxy = false } = options;
  const entries = options.egress?.() ?? ['direct'];
  const hasResolver = isRouted && isProxied(entries);
  const names = Array.from({ length: sizes.most }, (_, k) => nameAt(clusterName, k));
  // The other containers' addresses and task ids need no entry, because the relay connects to them directly.
  const local = ['localhost', '127.0.0.1', '::1', '0.0.0.0', address, taskId, ...names, ...(isRouted ? [hostName] : [])].join(',');
  const listsIpv6 = entries.some((entry) => parseRule(entry)?.pattern.includes(':'));
  // Scripts read the variables, so they stay even if no client needs the proxy. The image's programs look for `no_proxy=*` too.
  const isAllRouted = hasResolver && !hasSiteProxy && !listsIpv6;
  const proxy = Object.entries({ http_proxy: relayUrl, https_proxy: relayUrl, no_proxy: isAllRouted ? '*' : local });
  const variables = [
    ...proxy.flatMap(([name, value]) => [`${name}=${value}\n`, `${name.toUpperCase()}=${value}\n`]),
    // Make DNS lookups fail at once: no name server is reachable, but Mesos' containerizer may provide the host's resolv.conf.
    ...(isRouted ? [] : ['RES_OPTIONS=attempts:0\n']),
  ];
  const files = {
    egress: isProxied(entries) ? 'proxy' : 'none',
    'egress.env': entries.includes('direct') ? '' : variables.join(''),
    'egress.json': JSON.stringify({ cluster: clusterName, entries, isRouted }),
    // install-files.sh copies this one to /etc. Nothing listens on the loopback, so a lookup there fails at once.
    ...(isRouted && { 'resolv.conf': `nameserver ${hasResolver ? gatewayAddress : '127.0.0.1'}\nsearch .\n` }),
  };
  return Object.entries(files).map(([name, text]) => ({ path: `/etc/regent/${name}`, text, mode: '644' }));
}
