/**
 * The keys under `logins/` in the infra etcd, all sealed with the login key. Gateways and the daemon change `accounts` by compare-and-swap.
 * Each gateway reports under `gateways/` which accounts it enforces, and leaves its events for the daemon under `events/`.
 */
import { RegentError, errorMessageOf } from '../../domain/errors.ts';
import type { RegentEvent } from '../../domain/events/catalog.ts';
import { noLogins, type Logins } from '../../domain/logins/state.ts';
import type { LoginKey } from '../../protocols/login-keys.ts';
import { digestOf, seal, unseal } from '../../protocols/sealed-json.ts';
import { followPrefix } from './etcd-follow.ts';
import type { EtcdJsonClient } from './etcd-json.ts';

/** It has no lease: a gateway that is cut off from the infra etcd goes on serving, and a removal must be able to name it. */
export interface GatewayRecord {
  /** `HOSTNAME:PORT` */
  readonly name: string;
  readonly host: string;
  readonly bootId: string;
  readonly pid: number;
  /** The `version` of the accounts that it enforces; `null` if it has none. */
  readonly version: string | null;
}

export interface LoginSnapshot {
  /** `null` if the key is missing or unreadable. */
  readonly logins: Logins | null;
  readonly version: string | null;
  /** The login key that the accounts name. */
  readonly keyId: string;
  /** By gateway id. */
  readonly gateways: ReadonlyMap<string, GatewayRecord>;
}

/** Below etcd's limit for a request. */
const maxBytes = 1024 * 1024;
const retryMs = 500;

const loginsPrefix = (clusterName: string): string => `/regent/${clusterName}/logins/`;
export const accountsKey = (clusterName: string): string => `${loginsPrefix(clusterName)}accounts`;
/**
 * The etcd key that names the current login key. Gateways cannot write this key, so a daemon never returns to an earlier login key. The
 * tilde keeps it out of `listState`.
 */
export const keyIdKey = (clusterName: string): string => `/regent/${clusterName}/~login-key`;

export const readKeyId = async (etcd: EtcdJsonClient, clusterName: string): Promise<string> =>
  (await etcd.get(keyIdKey(clusterName)).catch(unreachable))?.value ?? '';

export const sealAccounts = ({ id, secret }: LoginKey, logins: object): string => `${id && `${id}.`}${seal(secret, 'accounts', logins)}`;
export const openAccounts = (secret: string, text: string): Logins | null => unseal(secret, 'accounts', text.slice(text.indexOf('.') + 1));

export class LoginStore {
  /** The owner replaces it after a rotation. */
  key: LoginKey;
  readonly #clusterName: string;
  readonly #etcd: EtcdJsonClient;
  readonly #prefix: string;
  readonly #accounts: string;
  /** Seals the gateways' records, so that a gateway that has missed a rotation can still be named. */
  readonly #firstKey: string;

  constructor(etcd: EtcdJsonClient, clusterName: string, firstKey: string) {
    this.key = { id: '', secret: firstKey };
    this.#clusterName = clusterName;
    this.#etcd = etcd;
    this.#prefix = loginsPrefix(clusterName);
    this.#accounts = accountsKey(clusterName);
    this.#firstKey = firstKey;
  }

  /**
   * Applies a change, which runs again if another writer came first. Resolves to the new state.
   *
   * @param newKey replaces the login key in the same transaction
   * @throws {RegentError} an error of `change`, `REGENT_STORE_UNREACHABLE`, `REGENT_STORE_CORRUPT` or `REGENT_NOT_NOW`
   */
  async update(change: (logins: Logins) => Logins, newKey?: LoginKey): Promise<Logins> {
    const key = this.#accounts;
    for (;;) {
      const stored = await this.#etcd.get(key).catch(unreachable);
      const before = stored === null ? noLogins : this.#open(stored.value);
      if (before === null)
        throw new RegentError('REGENT_STORE_CORRUPT', `${key} in the infra etcd is damaged, or was written by a newer release`, {
          next: 'Restore its previous value. Or delete the key, restart the daemon, and add the users again.',
        });
      const after = change(before);
      if (newKey === undefined && JSON.stringify(after) === JSON.stringify(before)) return after;
      const value = sealAccounts(newKey ?? this.key, after);
      if (value.length > maxBytes && after.accounts.length >= before.accounts.length && value.length > (stored?.value.length ?? 0))
        throw new RegentError('REGENT_NOT_NOW', 'there is no room for more accounts or tokens', { next: 'Remove unused accounts.' });
      const unchanged = stored === null ? { key, absent: true as const } : { key, modRevision: stored.modRevision };
      const puts = [{ put: key, value }, ...(newKey === undefined ? [] : [{ put: keyIdKey(this.#clusterName), value: newKey.id }])];
      if ((await this.#etcd.transaction([unchanged], puts).catch(unreachable)) !== null) return after;
    }
  }

  readKeyId(): Promise<string> {
    return readKeyId(this.#etcd, this.#clusterName);
  }

  /** Calls the listener at the start, and whenever the login key may have been replaced. */
  followKeyId(listener: () => void): { stop(): void } {
    return followPrefix(this.#etcd, keyIdKey(this.#clusterName), { onList: listener, onEvents: listener, onFailure: () => retryMs });
  }

  async snapshot(): Promise<LoginSnapshot> {
    const { keys } = await this.#etcd.list(this.#prefix).catch(unreachable);
    return this.#snapshotOf(new Map(keys.map(({ key, value }) => [key, value])));
  }

  /** Reports the current snapshot, and every later one. */
  follow(onSnapshot: (snapshot: LoginSnapshot) => void, onFailure: (reason: string) => void): { stop(): void } {
    let values = new Map<string, string>();
    return followPrefix(this.#etcd, this.#prefix, {
      onList: (keys) => onSnapshot(this.#snapshotOf((values = new Map(keys.map(({ key, value }) => [key, value]))))),
      onEvents: (events) => {
        const relevant = events.filter(({ key }) => !key.startsWith(`${this.#prefix}events/`));
        for (const { type, key, value } of relevant) {
          if (type === 'put') values.set(key, value);
          else values.delete(key);
        }
        if (relevant.length > 0) onSnapshot(this.#snapshotOf(values));
      },
      onFailure: (reason) => (onFailure(reason), retryMs),
    });
  }

  putGateway(id: string, record: GatewayRecord): Promise<void> {
    return this.#etcd.put(`${this.#prefix}gateways/${id}`, seal(this.#firstKey, 'gateway', record));
  }

  async deleteGateway(id: string): Promise<void> {
    await this.#etcd.delete(`${this.#prefix}gateways/${id}`).catch(unreachable);
  }

  putEvent(slot: string, event: RegentEvent): Promise<void> {
    return this.#etcd.put(`${this.#prefix}events/${slot}`, seal(this.key.secret, 'event', event));
  }

  /** Reports and deletes the gateways' events. One may be reported twice. */
  takeEvents(onEvent: (event: RegentEvent) => void): { stop(): void } {
    const take = (entries: readonly { readonly key: string; readonly value: string }[]): void => {
      for (const { key, value } of entries) {
        const event = unseal<RegentEvent>(this.key.secret, 'event', value);
        if (event !== null) onEvent(event);
        this.#etcd.delete(key).catch(() => undefined);
      }
    };
    return followPrefix(this.#etcd, `${this.#prefix}events/`, {
      onList: (keys) => take(keys.toSorted((one, other) => Number(one.modRevision) - Number(other.modRevision))),
      onEvents: (events) => take(events.filter(({ type }) => type === 'put')),
      onFailure: () => retryMs,
    });
  }

  #open(sealed: string): Logins | null {
    const logins = openAccounts(this.key.secret, sealed);
    return logins?.format === noLogins.format ? logins : null;
  }

  #snapshotOf(values: ReadonlyMap<string, string>): LoginSnapshot {
    const sealed = values.get(this.#accounts);
    const folder = `${this.#prefix}gateways/`;
    const gateways = [...values].flatMap(([key, value]) => {
      const record = key.startsWith(folder) ? unseal<GatewayRecord>(this.#firstKey, 'gateway', value) : null;
      return record === null ? [] : [[key.slice(folder.length), record] as const];
    });
    const [logins, version] = sealed === undefined ? [null, null] : [this.#open(sealed), digestOf(sealed)];
    return { logins, version, keyId: /^(\w{1,64})\./.exec(sealed ?? '')?.[1] ?? '', gateways: new Map(gateways) };
  }
}

function unreachable(cause: unknown): never {
  if (cause instanceof RegentError) throw cause;
  throw new RegentError('REGENT_STORE_UNREACHABLE', `cannot reach the accounts in the infra etcd: ${errorMessageOf(cause)}`, { cause });
}
