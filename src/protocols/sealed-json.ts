/** JSON that is encrypted and authenticated with AES-256-GCM, as base64url. A value opens only for the purpose that it was sealed for. */
import { createCipheriv, createDecipheriv, createHmac, hash, randomBytes } from 'node:crypto';

const nonceBytes = 12;
const tagBytes = 16;

export const randomSecret = (): string => randomBytes(32).toString('base64url');

/** For random secrets, which need no slow hash. */
export const digestOf = (secret: string): string => hash('sha256', secret, 'base64url');

/** Derives a key, as 64 hexadecimal digits, that does not reveal its source. */
export const deriveKey = (source: string | Buffer, purpose: string): string => createHmac('sha256', source).update(purpose).digest('hex');

/** Each purpose has its own key, so that the many values which anonymous clients can request do not wear out the others. */
const keyFor = (key: string, purpose: string): Buffer => Buffer.from(deriveKey(key, `seal ${purpose}`), 'hex');

export function seal(key: string, purpose: string, value: object): string {
  const nonce = randomBytes(nonceBytes);
  const cipher = createCipheriv('aes-256-gcm', keyFor(key, purpose), nonce);
  const encrypted = Buffer.concat([cipher.update(JSON.stringify(value)), cipher.final()]);
  return Buffer.concat([nonce, cipher.getAuthTag(), encrypted]).toString('base64url');
}

/** `null` unless `seal` produced the text with this key and purpose. The value therefore needs no validation. */
export function unseal<T>(key: string, purpose: string, text: string): T | null {
  try {
    const bytes = Buffer.from(text, 'base64url');
    const decipher = createDecipheriv('aes-256-gcm', keyFor(key, purpose), bytes.subarray(0, nonceBytes), { authTagLength: tagBytes });
    decipher.setAuthTag(bytes.subarray(nonceBytes, nonceBytes + tagBytes));
    return JSON.parse(Buffer.concat([decipher.update(bytes.subarray(nonceBytes + tagBytes)), decipher.final()]).toString()) as T;
  } catch {
    return null;
  }
}
