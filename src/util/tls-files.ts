/** A server's certificate and key, reloaded when their files change. An unusable replacement leaves the current pair in use. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { watch, type FSWatcher } from 'node:fs';
import { dirname } from 'node:path';
import { createSecureContext } from 'node:tls';
import { errorMessageOf } from '../domain/errors.ts';
import { readCachedFile } from './file-cache.ts';
import { isHang, readUserFile } from './user-paths.ts';

/** A certificate chain and its private key, in PEM. */
export interface TlsPair {
  readonly cert: Buffer;
  readonly key: Buffer;
}

export interface TlsListener {
  readonly onReload: (pair: TlsPair) => void;
  /** Not repeated while the reason stays the same. */
  readonly onReject: (reason: string) => void;
}

/** Time for a renewal tool to write both files. */
const settleMs = 500;
/** Covers changes that inotify misses: symlink targets, replaced directories and network file systems. */
const recheckMs = 60_000;

export class TlsFiles {
  readonly #paths: readonly [cert: string, key: string];
  #current: LoadedPair;

  /** @throws if the files are unreadable, or invalid without `allowInvalid`; an invalid pair counts as expired */
  constructor(certFile: string, keyFile: string, { allowInvalid = false } = {}) {
    this.#paths = [certFile, keyFile];
    const pair = { cert: readCachedFile(certFile).content, key: readCachedFile(keyFile).content };
    try {
      this.#current = load(pair);
    } catch (error) {
      if (!allowInvalid) throw error;
      this.#current = { pair, startsMs: 0, expiresMs: 0 };
    }
  }

  get pair(): TlsPair {
    return this.#current.pair;
  }

  /** When the certificate in use expires, in milliseconds since the epoch. */
  get expiresMs(): number {
    return this.#current.expiresMs;
  }

  watch({ onReload, onReject }: TlsListener): { readonly check: () => Promise<void>; readonly stop: () => void } {
    let rejection: string | null = null;
    let watchers: readonly FSWatcher[] | undefined;
    const check = async (): Promise<void> => {
      try {
        if (await this.#reload()) onReload(this.pair);
        rejection = null;
      } catch (error) {
        if (rejection !== errorMessageOf(error)) onReject(errorMessageOf(error));
        rejection = errorMessageOf(error);
        // Adding a watch blocks while the folder hangs.
        if (isHang(error)) return;
      }
      if (watchers !== undefined) return;
      watchers = watchFolders();
      // The files may have changed since they were read.
      schedule();
    };
    let pending: NodeJS.Timeout | undefined;
    const schedule = (): void => {
      pending ??= setTimeout(() => {
        pending = undefined;
        void check();
      }, settleMs);
    };
    const watchFolders = (): readonly FSWatcher[] =>
      [...new Set(this.#paths.map((path) => dirname(path)))].flatMap((folder) => {
        try {
          return watch(folder, schedule).on('error', schedule);
        } catch {
          // The inotify limit is reached; the periodic check remains.
          return [];
        }
      });
    const timer = setInterval(() => void check(), recheckMs);
    schedule();
    return {
      check,
      stop: () => {
        clearInterval(timer);
        clearTimeout(pending);
        for (const watcher of watchers ?? []) watcher.close();
        watchers = [];
      },
    };
  }

  async #reload(): Promise<boolean> {
    const [cert, key] = await Promise.all([readUserFile(this.#paths[0]), readUserFile(this.#paths[1])]);
    const pair = { cert: cert.content, key: key.content };
    if (pair.cert.equals(this.pair.cert) && pair.key.equals(this.pair.key)) return false;
    const next = load(pair);
    if (next.expiresMs <= Date.now()) throw new Error('the certificate has expired');
    if (next.startsMs > Date.now()) throw new Error('the certificate is not valid yet');
    this.#current = next;
    return true;
  }
}

interface LoadedPair {
  readonly pair: TlsPair;
  readonly startsMs: number;
  readonly expiresMs: number;
}

function load(pair: TlsPair): LoadedPair {
  createSecureContext({ ...pair });
  // A secure context accepts a key of another algorithm than the certificate's, and then fails every handshake.
  const certificate = new X509Certificate(pair.cert);
  if (!certificate.checkPrivateKey(createPrivateKey(pair.key))) throw new Error('the key does not match the certificate');
  return { pair, startsMs: certificate.validFromDate.getTime(), expiresMs: certificate.validToDate.getTime() };
}
