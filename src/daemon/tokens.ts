/** The daemon's copy of the login secrets. The store holds the original, so a rotation outlives this process. */
import { randomBytes } from 'node:crypto';
import { Queues } from '../domain/queues.ts';
import type { ClusterStore } from '../ports/cluster-store.ts';

export interface Secrets {
  readonly jupyterToken: string;
  /** Never rotated. Jupyter derives the key of its login cookies from this and the token. */
  readonly cookieSecret: string;
  readonly inspectorToken: string;
  /** `null` without `allow-control`. */
  readonly controlToken: string | null;
}

export interface Tokens {
  /** Updated in place; read a value when it is needed. */
  readonly current: Secrets;
  /** Picks up a rotation by another daemon. */
  reload(): Promise<void>;
  rotate(): Promise<void>;
  /** Runs `work` while no rotation is being written. */
  exclusively<T>(work: () => Promise<T>): Promise<T>;
  /** Called after each reload and rotation. */
  onUpdate(listener: () => void): void;
}

const randomToken = (): string => randomBytes(32).toString('hex');

export async function openTokens(store: Pick<ClusterStore, 'secret' | 'replaceSecret'>, allowControl: boolean): Promise<Tokens> {
  const secret = (name: string): Promise<string> => store.secret(name, () => Promise.resolve(randomToken()));
  const read = async (): Promise<Secrets> => {
    const [jupyterToken, cookieSecret, inspectorToken, controlToken] = await Promise.all([
      secret('jupyter-token'),
      secret('jupyter-cookie'),
      secret('inspector-token'),
      allowControl ? secret('control-token') : null,
    ]);
    return { jupyterToken, cookieSecret, inspectorToken, controlToken };
  };
  const current = await read();
  const listeners: (() => void)[] = [];
  const update = async (): Promise<void> => {
    Object.assign(current, await read());
    for (const listener of listeners) listener();
  };
  const queues = new Queues();
  const exclusively = <T>(work: () => Promise<T>): Promise<T> => queues.add('tokens', work);
  return {
    current,
    exclusively,
    reload: () => exclusively(update),
    rotate: () =>
      exclusively(async () => {
        try {
          // An unused control token is replaced too, or it would be valid again once control is enabled.
          for (const name of ['jupyter-token', 'control-token', 'inspector-token']) await store.replaceSecret(name, randomToken());
        } finally {
          // A write that timed out may have been applied.
          await update();
        }
      }),
    onUpdate: (listener) => void listeners.push(listener),
  };
}
