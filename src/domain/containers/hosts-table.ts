import { nameAt, type NameTable } from './naming.ts';

/** Marks the start of the entries that Regent manages. */
const hostsTableMark = '# regent: names follow the etcd leader; written whole at every change';

/**
 * Renders the `/etc/hosts` of every container: NAME-0 … NAME-(n−1) in order, each with its container's address and task id. The task id
 * makes the text change on a replacement even if hostname and address stay the same. A hostname whose container has no address yet is
 * omitted, so that it never points at a wrong address.
 *
 * @param addresses container address (IPv4, dotted) by task id
 */
export function renderHostsTable(clusterName: string, names: NameTable, addresses: Readonly<Record<string, string>>): string {
  const lines = ['127.0.0.1 localhost', '::1 localhost ip6-localhost ip6-loopback', hostsTableMark];
  names.forEach((holder, k) => {
    const address = holder === null ? undefined : addresses[holder];
    if (address !== undefined) lines.push(`${address} ${nameAt(clusterName, k)} ${holder}`);
  });
  return `${lines.join('\n')}\n`;
}

/** Returns the addresses of NAME-0, NAME-1, … in a hosts file. As in a resolver, the first entry for a name wins. */
export function parseHostsTable(text: string, clusterName: string): Map<string, string> {
  const found = new Map<string, string>();
  for (const line of text.split('\n')) {
    const [address, ...names] = line.replace(/#.*$/, '').trim().split(/\s+/);
    if (address === undefined || address === '') continue;
    for (const name of names) if (isNameOf(clusterName, name) && !found.has(name)) found.set(name, address);
  }
  return found;
}

/** Whether the name is NAME-k for this cluster: `regent-2-0` does not belong to the cluster `regent`. */
function isNameOf(clusterName: string, name: string): boolean {
  return name.startsWith(`${clusterName}-`) && /^\d+$/.test(name.slice(clusterName.length + 1));
}
