/** The daemon's copy of the users' secrets. They are stored together as one of the cluster's secrets, so every backup has them. */
import { requireKnownFormat } from '../domain/formats.ts';
import type { UserSecret } from '../domain/secrets/user-secrets.ts';
import { findSecret, type ClusterStore } from '../ports/cluster-store.ts';
import type { Tokens } from './tokens.ts';

type Secrets = readonly UserSecret[];

export interface UserSecrets {
  /** Returns the secrets, or none before the first reload. */
  readonly current: () => Secrets;
  readonly reload: () => Promise<void>;
  readonly change: (change: (secrets: Secrets) => Secrets) => Promise<void>;
}

const storedName = 'user-secrets';

export function createUserSecrets(store: Pick<ClusterStore, 'secret' | 'replaceSecret'>, tokens: Pick<Tokens, 'exclusively'>): UserSecrets {
  let current: Secrets = [];

  async function read(): Promise<void> {
    // An empty record is not created, because a restore would keep it instead of the backup's.
    const json = await findSecret(store, storedName);
    if (json === null) return;
    const stored = JSON.parse(json) as { format: unknown; secrets: Secrets };
    requireKnownFormat('userSecrets', stored.format, "the users' secrets");
    current = stored.secrets;
  }

  return {
    current: () => current,
    reload: () => tokens.exclusively(read),
    change: (change) =>
      tokens.exclusively(async () => {
        await read();
        const secrets = change(current);
        try {
          await store.replaceSecret(storedName, JSON.stringify({ format: 1, secrets }));
          current = secrets;
        } catch (error) {
          // A write that timed out may have been applied.
          await read();
          throw error;
        }
      }),
  };
}
