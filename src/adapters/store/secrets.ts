/**
 * Encrypts secrets at rest with AES-256-GCM, under a key file that only its owner can read. The cluster and the secret's name are
 * authenticated data, so a value that is copied to another key does not decrypt.
 */
import { createCipheriv, createDecipheriv, createHmac, createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import { RegentError } from '../../domain/errors.ts';
import { isRecord, tryJson } from '../../util/json.ts';
import type { SealingKey } from './key-file.ts';
import { isText } from './values.ts';

const nonceBytes = 12;
const tagBytes = 16;
/** `bound:KEY_ID:BASE64`. An unbound secret is plain base64, which contains no colon. */
const boundForm = /^bound:([0-9a-f]{8}):([A-Za-z0-9+/]+=*)$/;

/** Identifies a secret by cluster and name. */
export interface SecretLocation {
  readonly clusterName: string;
  readonly name: string;
}

interface SecretKind {
  readonly hasShape: (secret: string) => boolean;
  /** The consequence of deleting the secret, for error messages. */
  readonly deleted: string;
}

const isToken = (secret: string): boolean => /^[0-9a-f]{64}$/.test(secret);
const isKeyPair = (value: unknown): boolean =>
  isRecord(value) &&
  isText(value['privateKey']) &&
  value['privateKey'].startsWith('-----BEGIN OPENSSH PRIVATE KEY-----\n') &&
  isText(value['publicKey']) &&
  /^(ssh-ed25519|ecdsa-sha2-nistp256) /.test(value['publicKey']);
const isKeyRing = (secret: string): boolean => {
  const ring = tryJson(secret);
  return isRecord(ring) && isKeyPair(ring) && ['next', 'former'].every((other) => ring[other] === undefined || isKeyPair(ring[other]));
};

const isTlsAuthority = (secret: string): boolean => {
  try {
    const { certificate, privateKey } = JSON.parse(secret) as Readonly<Record<string, unknown>>;
    return (
      [certificate, privateKey].every(isText) &&
      new X509Certificate(String(certificate)).checkPrivateKey(createPrivateKey(String(privateKey)))
    );
  } catch {
    return false;
  }
};

const restart = 'run `./regent down` (on servers, `undeploy`) before it, and start the cluster again afterwards; files in /shared stay';

const kinds: Readonly<Record<string, SecretKind>> = {
  'jupyter-token': { hasShape: isToken, deleted: 'Jupyter then gets a new token, which `./regent token` prints' },
  'jupyter-cookie': { hasShape: isToken, deleted: 'Jupyter users must then log in again' },
  'inspector-token': {
    hasShape: isToken,
    deleted: 'the inspector then gets a new token, which `./regent inspect` prints',
  },
  'ssh-host-ca': { hasShape: isKeyRing, deleted: 'containers then get certificates from a new CA' },
  'ssh-user-ca': { hasShape: isKeyRing, deleted: 'containers then get certificates from a new CA' },
  'ssh-daemon-key': {
    hasShape: isKeyRing,
    deleted: `this locks the daemon out of the containers, so ${restart}`,
  },
  'user-secrets': { hasShape: (secret) => isRecord(tryJson(secret)), deleted: "the notebooks' secrets must then be set again" },
  'api-ca': { hasShape: isTlsAuthority, deleted: 'all API credentials become invalid' },
  'etcd-ca': {
    hasShape: isTlsAuthority,
    deleted: `this locks the daemon out of etcd, so ${restart}`,
  },
};

export function isBoundSecret(stored: string): boolean {
  return boundForm.test(stored);
}

export function sealSecret({ bytes: key }: SealingKey, secret: string | Buffer, place: SecretLocation): string {
  const nonce = randomBytes(nonceBytes);
  const cipher = createCipheriv('aes-256-gcm', key, nonce).setAAD(boundTo(place));
  const sealed = Buffer.concat([cipher.update(Buffer.from(secret)), cipher.final()]);
  return `bound:${keyId(key)}:${Buffer.concat([nonce, cipher.getAuthTag(), sealed]).toString('base64')}`;
}

/**
 * Decrypts a stored secret.
 * @throws {RegentError} `REGENT_KEY_FILE` if it was sealed with another key; `REGENT_SECRET_SPOILT` if it is corrupt or was sealed for
 *   another name or cluster
 */
export function openSecret(key: SealingKey, stored: string, place: SecretLocation): string {
  const [, sealedWith, bound] = boundForm.exec(stored) ?? [];
  if (sealedWith !== undefined && sealedWith !== keyId(key.bytes)) throw wrongKeyError(place);
  if (bound === undefined && key.isBound) throw corruptSecretError(place);
  const secret = decipher(key.bytes, Buffer.from(bound ?? stored, 'base64'), bound === undefined ? null : boundTo(place))?.toString();
  // The unbound format has no key id, so a wrong key cannot be distinguished from a corrupt value.
  if (secret === undefined) throw bound === undefined ? wrongKeyError(place) : corruptSecretError(place);
  if (kinds[place.name]?.hasShape(secret) === false) throw corruptSecretError(place);
  return secret;
}

/** Opens binary data that `sealSecret` sealed. Returns `null` if it is corrupt, or was sealed with another key or for another place. */
export function tryOpenBytes(key: SealingKey, stored: string, place: SecretLocation): Buffer | null {
  return decipher(key.bytes, Buffer.from(stored.slice(stored.lastIndexOf(':') + 1), 'base64'), boundTo(place));
}

function decipher(key: Buffer, bytes: Buffer, boundTo: Buffer | null): Buffer | null {
  try {
    const opened = createDecipheriv('aes-256-gcm', key, bytes.subarray(0, nonceBytes), { authTagLength: tagBytes });
    if (boundTo !== null) opened.setAAD(boundTo);
    opened.setAuthTag(bytes.subarray(nonceBytes, nonceBytes + tagBytes));
    return Buffer.concat([opened.update(bytes.subarray(nonceBytes + tagBytes)), opened.final()]);
  } catch {
    return null;
  }
}

function boundTo({ clusterName, name }: SecretLocation): Buffer {
  return Buffer.from(JSON.stringify(['regent secret', clusterName, name]));
}

/** A short fingerprint that identifies a key without revealing it. */
function keyId(key: Buffer): string {
  return createHmac('sha256', key).update('regent key id').digest('hex').slice(0, 8);
}

function wrongKeyError({ name, clusterName }: SecretLocation): RegentError {
  return new RegentError('REGENT_KEY_FILE', `the secret ${name} of ${clusterName} was not sealed with this key file`, {
    next: 'Use the key file that the cluster was created with.',
  });
}

function corruptSecretError({ name, clusterName }: SecretLocation): RegentError {
  const key = `/regent/${clusterName}/secrets/${name}`;
  return new RegentError(
    'REGENT_SECRET_SPOILT',
    `the secret ${name} of ${clusterName} was swapped or corrupted: ${key} in the infra etcd was not sealed under that name`,
    {
      next:
        `Restore the previous value with \`etcdctl put ${key} VALUE\`, or delete the key: ` +
        `${kinds[name]?.deleted ?? 'it is then regenerated'}. Find out what else writes there.`,
    },
  );
}
