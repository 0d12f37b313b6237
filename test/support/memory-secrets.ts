import { initialRoute } from '../../src/domain/jupyter/jupyter-route.ts';
import { defaultCommands } from '../../src/domain/changes/operator-commands.ts';
import type { ClusterStore } from '../../src/ports/cluster-store.ts';

/** Secrets that last as long as the test, of a cluster without containers. */
export function memorySecrets(): Pick<ClusterStore, 'secret' | 'replaceSecret' | 'load'> {
  const secrets = new Map<string, string>();
  return {
    async secret(name, create) {
      const secret = secrets.get(name) ?? (await create());
      secrets.set(name, secret);
      return secret;
    },
    replaceSecret: async (name, secret) => void secrets.set(name, secret),
    load: async () => ({ generation: '0', frameworkId: null, intents: [], names: [], route: initialRoute, commands: defaultCommands }),
  };
}
