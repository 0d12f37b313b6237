import { shownHost } from '#inspector/shown-host.ts';
import { parseListen, type Settings } from '../domain/settings.ts';

/** JupyterLab's URL, without the token. */
export function labUrl({ listen, tlsCert, hostNames }: Pick<Settings, 'listen' | 'tlsCert' | 'hostNames'>): string {
  const { address = '', port } = parseListen(listen) ?? {};
  return `${tlsCert === undefined ? 'http' : 'https'}://${shownHost(address, hostNames)}:${port}/lab`;
}
