/**
 * Lets replies return to the containers on a host that does not forward. The global ip_forward belongs to the user, so the router enables
 * forwarding link by link, and its table keeps those links from routing anything else.
 */
import { writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { attempt } from '../../../util/attempt.ts';
import { replaceFile, tryRead, tryReadJson } from '../../../util/files.ts';
import { stateFolder, type Site } from './site.ts';

/** Every cluster manages the forwarding of its own links. */
const clusterLinks = /^(rg[0-9a-f]{8}.*|regent-wg.*|vxlan\.calico)$/;

const switchOf = (link: string, name = 'forwarding'): string => `/proc/sys/net/ipv4/conf/${link}/${name}`;
const isOff = (path: string): boolean => tryRead(path) === '0\n';
const recordOf = (site: Site): string => join(stateFolder(site), 'links.json');

/**
 * Returns the links that forward only for the router. Once another program enables forwarding everywhere, the links are no longer the
 * router's to guard or to restore.
 */
const recordedLinks = (site: Site): readonly string[] => (isOff(switchOf('all')) ? (tryReadJson<string[]>(recordOf(site)) ?? []) : []);

/** Records and returns the links that forward, or are about to, only for the router. */
export function claimLinks(site: Site): readonly string[] {
  const wanted = Object.entries(networkInterfaces())
    .filter(([, addresses = []]) => addresses.some(({ family, internal }) => family === 'IPv4' && !internal))
    .map(([label]) => label.replace(/:.*/, ''))
    .filter((link) => !clusterLinks.test(link) && isOff(switchOf('all')) && isOff(switchOf(link)));
  const links = [...new Set([...recordedLinks(site), ...wanted])].filter((link) => tryRead(switchOf(link)) !== null);
  if (tryRead(recordOf(site)) !== JSON.stringify(links)) replaceFile(recordOf(site), JSON.stringify(links));
  return links;
}

/** Lists the kernel switches that the router enables. Calico enables route_localnet on the containers' own links. */
const switchesOf = (site: Site): readonly string[] => [
  ...recordedLinks(site).map((link) => switchOf(link)),
  ...(site.agents === undefined ? [] : [switchOf(site.agents.bridge, 'route_localnet')]),
];

export function enableForwarding(site: Site): void {
  for (const path of switchesOf(site).filter(isOff)) writeFileSync(path, '1');
}

export function restoreForwarding(site: Site): void {
  for (const path of switchesOf(site)) attempt(() => writeFileSync(path, '0'));
}
