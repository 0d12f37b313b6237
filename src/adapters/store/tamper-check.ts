/** Signs the route, and recognises values that no active daemon wrote. */
import { createPublicKey, type KeyObject } from 'node:crypto';
import { parseExposure, type Exposure } from '../../domain/exposure.ts';
import { readSigned, signJson } from '../../protocols/signed-json.ts';
import type { StoreConnection } from './connection.ts';
import { exposureKey } from './exposure-key.ts';
import { isCorrupt, type Standing } from './values.ts';

export interface TamperCheck {
  readonly signed: (exposure: Exposure) => string;
  readonly isForged: (standing: Standing) => boolean;
  /** The value is malformed or forged, or is a route of a past epoch. */
  readonly isSpoilt: (standing: Standing) => boolean;
}

export function createTamperCheck({ key, keyFile, mirror, readKey }: StoreConnection): TamperCheck {
  let signing: { readonly own: KeyObject; readonly common: KeyObject } | undefined;
  const signer = (): { readonly own: KeyObject; readonly common: KeyObject } => {
    if (signing === undefined) {
      const own = exposureKey(keyFile, readKey);
      signing = { own, common: createPublicKey(own) };
    }
    return signing;
  };
  const signed = (exposure: Exposure): string => signJson(signer().own, key.exposure, JSON.stringify(exposure));
  const isForged = (standing: Standing): boolean =>
    standing.key === key.exposure && readSigned(signer().common, key.exposure, standing.value) === null;
  const isSpoilt = (standing: Standing): boolean =>
    isCorrupt(standing) ||
    isForged(standing) ||
    (standing.key === key.exposure && epochOf(standing.value) < epochOf(mirror.get(key.exposure)));

  return { signed, isForged, isSpoilt };
}

function epochOf(exposure: string | null): number {
  return exposure === null ? 0 : (parseExposure(exposure)?.epoch ?? 0);
}
