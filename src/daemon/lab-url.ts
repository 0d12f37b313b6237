import { shownHost } from '#inspector/shown-host.ts';
import { parseListen, type Settings } from '../domain/settings.ts';

type Address = Pick<Settings, 'listen' | 'tlsCert' | 'hostNames' | 'baseUrl' | 'publicOrigin'>;

/** JupyterLab's URL for users, without the token. */
export function labUrl({ listen, tlsCert, hostNames, baseUrl, publicOrigin }: Address): string {
  if (publicOrigin !== undefined) return `${publicOrigin}${baseUrl}lab`;
  const { address = '', port } = parseListen(listen) ?? {};
  return `${tlsCert === undefined ? 'http' : 'https'}://${shownHost(address, hostNames)}:${port}${baseUrl}lab`;
}

/** @param token `null` while logins are on */
export const withToken = (url: string, token: string | null): string => (token === null ? url : `${url}?token=${token}`);

/** `labUrl` for the daemon's configuration of a local cluster, whose keys are flags. */
export function labUrlOfConfig(config: Readonly<Record<string, string | undefined>>): string {
  const { listen = '', 'tls-cert': tlsCert, 'host-names': hostNames, 'base-url': baseUrl = '/' } = config;
  return labUrl({ listen, tlsCert, hostNames: hostNames?.split(','), baseUrl, publicOrigin: config['public-origin'] });
}
