/** Loads dockerode on first use, without the parts that a client of a UNIX socket never runs. */
import { createRequire, Module } from 'node:module';
import type Dockerode from 'dockerode';

const require = createRequire(import.meta.url);
let loaded: typeof Dockerode | undefined;

/** Creates a client that ignores the user's `DOCKER_HOST`, which dockerode would prefer to `socketPath`. */
export function createDockerode(options: Dockerode.DockerOptions & { readonly socketPath: string }): Dockerode {
  loaded ??= load();
  const host = process.env['DOCKER_HOST'];
  delete process.env['DOCKER_HOST'];
  try {
    return new loaded(options);
  } finally {
    if (host !== undefined) process.env['DOCKER_HOST'] = host;
  }
}

function load(): typeof Dockerode {
  const fromDockerode = createRequire(require.resolve('dockerode'));
  // BuildKit sessions load gRPC, and the SSH transport loads ssh2. They are most of dockerode's memory, in every agent.
  for (const part of ['./session', 'docker-modem/lib/ssh']) loadOnCall(fromDockerode.resolve(part));
  // A redirect would be followed over TCP, away from the socket.
  (fromDockerode('docker-modem/lib/http') as { maxRedirects: number }).maxRedirects = 0;
  return require('dockerode') as typeof Dockerode;
}

/** Postpones loading a CommonJS module that exports one function until that function is called. */
function loadOnCall(file: string): void {
  const deferred = new Module(file);
  deferred.loaded = true;
  deferred.exports = (...args: unknown[]): unknown => {
    if (require.cache[file] === deferred) delete require.cache[file];
    return (require(file) as (...args: unknown[]) => unknown)(...args);
  };
  require.cache[file] ??= deferred;
}
