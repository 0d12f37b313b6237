import { request } from 'node:http';

/**
 * Whether a Docker engine responds to `GET /_ping` (Docker Engine API).
 *
 * @param dockerHost `unix:///path/to/docker.sock`
 */
export function enginePings(dockerHost: string, withinMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const ping = request(
      { socketPath: dockerHost.replace(/^unix:\/\//, ''), path: '/_ping', signal: AbortSignal.timeout(withinMs) },
      (response) => {
        response.resume();
        resolve(response.statusCode === 200);
      },
    );
    ping.on('error', () => resolve(false));
    ping.end();
  });
}
