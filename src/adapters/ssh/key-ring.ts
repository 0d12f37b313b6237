/**
 * Rotates a key while it is in use. A second key is trusted alongside it: first the next key, until everyone trusts it, and then the former
 * key, until no one uses it. Logins work after every step, and each step is idempotent.
 */
import { createRequire } from 'node:module';
import type { utils } from 'ssh2';

// All of ssh2 takes more than twice as long to load, and `ssh` and `cp` need nothing else of it.
const keygen = createRequire(import.meta.url)('ssh2/lib/keygen.js') as Pick<typeof utils, 'generateKeyPairSync'>;

export interface KeyPair {
  /** OpenSSH private key, PEM. */
  readonly privateKey: string;
  /** One line: type, base64, comment. */
  readonly publicKey: string;
}

/** ECDSA keys use the P-256 curve. */
export type KeyKind = 'ed25519' | 'ecdsa';

/** The pair in use, and at most one other. */
export interface KeyRing extends KeyPair {
  readonly next?: KeyPair;
  readonly former?: KeyPair;
}

/** `prepare` trusts a new key too, `change` starts using it, and `finish` stops trusting the former key. */
export type RenewalStep = 'prepare' | 'change' | 'finish';

/** @param comment a single word, which is appended to the public key */
export function makeKeyPair(comment: string, kind: KeyKind = 'ed25519'): KeyPair {
  const generated =
    kind === 'ed25519' ? keygen.generateKeyPairSync(kind, { comment }) : keygen.generateKeyPairSync(kind, { comment, bits: 256 });
  return { privateKey: generated.private, publicKey: generated.public };
}

/** Applies a rotation step. Returns the same object if the step has already been applied. */
export function afterStep(ring: KeyRing, step: RenewalStep, generate: () => KeyPair): KeyRing {
  const { next, former, ...inUse } = ring;
  switch (step) {
    case 'prepare':
      return next === undefined && former === undefined ? { ...inUse, next: generate() } : ring;
    case 'change':
      return next === undefined ? ring : { ...next, former: inUse };
    case 'finish':
      return former === undefined ? ring : inUse;
  }
}

/** All trusted pairs, current one first. */
export function trustedPairs(ring: KeyRing): readonly KeyPair[] {
  const { next, former, ...inUse } = ring;
  return [inUse, next, former].filter((pair) => pair !== undefined);
}
