/** The daemon's changes of the accounts. Each also brings the gateways' configuration up to date. */
import type { LoginStore } from '../adapters/clients/login-store.ts';
import { readOidcClient } from '../adapters/oidc-settings.ts';
import { digestOf, gatewayTokenOf, randomSecret } from '../adapters/store/login-key.ts';
import { configure } from '../domain/logins/changes.ts';
import type { Logins, OidcClient } from '../domain/logins/state.ts';
import type { LoginSettings } from '../domain/settings/topics/logins.ts';
import { poll } from '../util/wait.ts';
import type { DaemonSettings } from './settings.ts';
import type { Secrets } from './tokens.ts';

const confirmWithinMs = 5_000;
const pollMs = 50;

type AccountSettings = LoginSettings & Pick<DaemonSettings, 'name' | 'keyFile' | 'baseUrl'>;

export class Accounts {
  readonly store: LoginStore;
  readonly #settings: AccountSettings;
  readonly #secrets: Pick<Secrets, 'jupyterToken'>;
  readonly #oidc: OidcClient | null;

  /** @throws {UsageError} if the client secret cannot be read */
  constructor(store: LoginStore, settings: AccountSettings, secrets: Pick<Secrets, 'jupyterToken'>) {
    this.store = store;
    this.#settings = settings;
    this.#secrets = secrets;
    this.#oidc = readOidcClient(settings);
  }

  /** @throws as `LoginStore.update` does */
  change(change: (logins: Logins) => Logins = (logins) => logins): Promise<Logins> {
    return this.store.update((logins) => {
      const operatorDigest = digestOf(gatewayTokenOf(this.#settings, this.#secrets.jupyterToken));
      const config = { baseUrl: this.#settings.baseUrl, operatorDigest, oidc: this.#oidc };
      return change(configure(logins, this.#settings.logins === true ? config : null, randomSecret()));
    });
  }

  /** Waits until every gateway enforces the stored accounts, and resolves to the names of those that do not. */
  unconfirmed(): Promise<readonly string[]> {
    const read = async (): Promise<readonly string[]> => {
      const { gateways, version } = await this.store.snapshot();
      return [...new Set([...gateways.values()].filter((each) => each.version !== version).map(({ name }) => name))].toSorted();
    };
    return poll(read, (names) => names.length === 0, confirmWithinMs, pollMs);
  }
}
