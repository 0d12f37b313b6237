import { http } from '../../../util/http.ts';
import { MachineError } from '../../../domain/errors.ts';
import type { LocalCluster } from '../description.ts';
import { ignoredVariables } from '../../../util/program-environment.ts';
import { hint } from '../../../domain/hint.ts';
import { runInteractively } from '../../../util/interactive.ts';

/**
 * Runs `docker` against the cluster's engine. It pings the engine first, because `docker` would wait silently and forever if it hangs.
 *
 * @throws {MachineError} if the engine does not respond within `timeoutMs`
 */
export async function runDocker(
  { name, dockerHost }: Pick<LocalCluster, 'name' | 'dockerHost'>,
  args: readonly string[],
  timeoutMs = 5_000,
): Promise<number> {
  if (!(await enginePings(dockerHost, timeoutMs))) {
    throw new MachineError(`the Docker engine of ${name} does not answer`, {
      next: `It may be starting. Try again, or check ${hint('status', name)} and ${hint('logs dockerd', name)}.`,
    });
  }
  return runInteractively('env', [...ignoredVariables().map((variable) => `--unset=${variable}`), 'docker', '-H', dockerHost, ...args]);
}

/**
 * Whether a Docker engine responds to `GET /_ping` (Docker Engine API).
 *
 * @param dockerHost `unix:///path/to/docker.sock`
 */
export function enginePings(dockerHost: string, withinMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const ping = http.request(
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
