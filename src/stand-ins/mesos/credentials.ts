/**
 * HTTP basic authentication of frameworks and agents against the master's credentials file (`--credentials`; Mesos documentation,
 * "Authentication"). Real agents use SASL, but the embedded ones authenticate as frameworks do.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import { readFileSync } from 'node:fs';

/** An agent's file holds one credential. The master's holds `{"credentials": [ … ]}`. */
interface Credential {
  readonly principal: string;
  readonly secret: string;
}

/**
 * Returns a function from an `Authorization` header to its principal, or to `null` if the credential is unknown. If `file` is empty, every
 * request is `anonymous`.
 *
 * @throws if the file is unreadable
 */
export function readAuthenticator(file: string): (authorization: string | undefined) => string | null {
  if (file === '') return () => 'anonymous';
  const { credentials } = JSON.parse(readFileSync(file, 'utf8')) as { readonly credentials: readonly Credential[] };
  const known = credentials.map((credential) => ({ principal: credential.principal, hash: digest(basic(credential)) }));
  return (authorization = '') => {
    const presented = digest(authorization);
    return known.find(({ hash }) => timingSafeEqual(hash, presented))?.principal ?? null;
  };
}

/** Returns an agent's authentication headers, or none if `file` is empty. @throws if the file is unreadable */
export function readAuthHeaders(file: string): Readonly<Record<string, string>> {
  return file === '' ? {} : { authorization: basic(JSON.parse(readFileSync(file, 'utf8')) as Credential) };
}

const basic = ({ principal, secret }: Credential): string => `Basic ${Buffer.from(`${principal}:${secret}`).toString('base64')}`;
/** Hashing gives all values the same length, as a constant-time comparison requires. */
const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
