/** Signs the route, and recognises values that no active daemon wrote. */
import { createPublicKey, type KeyObject } from 'node:crypto';
import { parseRoute, type JupyterRoute } from '../../domain/jupyter/jupyter-route.ts';
import { readSigned, signJson } from '../../protocols/signed-json.ts';
import type { StoreConnection } from './connection.ts';
import { routeSigningKey } from './route-key.ts';
import { isCorrupt, type StoredEntry } from './values.ts';

export interface TamperCheck {
  readonly signed: (route: JupyterRoute) => string;
  readonly isForged: (entry: StoredEntry) => boolean;
  /** Whether the value is malformed or forged, or is a route of a past epoch. */
  readonly isTampered: (entry: StoredEntry) => boolean;
}

export function createTamperCheck({ key, keyFile, mirror, readKey }: StoreConnection): TamperCheck {
  let signing: { readonly privateKey: KeyObject; readonly publicKey: KeyObject } | undefined;
  const signer = (): { readonly privateKey: KeyObject; readonly publicKey: KeyObject } => {
    if (signing === undefined) {
      const privateKey = routeSigningKey(keyFile, readKey);
      signing = { privateKey, publicKey: createPublicKey(privateKey) };
    }
    return signing;
  };
  const signed = (route: JupyterRoute): string => signJson(signer().privateKey, key.route, JSON.stringify(route));
  const isForged = (entry: StoredEntry): boolean =>
    entry.key === key.route && readSigned(signer().publicKey, key.route, entry.value) === null;
  const isTampered = (entry: StoredEntry): boolean =>
    isCorrupt(entry) || isForged(entry) || (entry.key === key.route && epochOf(entry.value) < epochOf(mirror.get(key.route)));

  return { signed, isForged, isTampered };
}

function epochOf(route: string | null): number {
  return route === null ? 0 : (parseRoute(route)?.epoch ?? 0);
}
