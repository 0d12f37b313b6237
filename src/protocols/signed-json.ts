/**
 * JSON objects that prove their author: the last field is an Ed25519 signature (RFC 8032) over the text before it and over the place it
 * is written to, so that a copy at another place is refused. Readers have only the public key, and cannot write.
 */
import { createHmac, createPrivateKey, createPublicKey, sign, verify, type KeyObject } from 'node:crypto';

const ending = /,"signature":"([A-Za-z0-9+/]+=*)"\}$/;
/** PKCS #8 of an Ed25519 key, up to its 32 bytes (RFC 8410, section 7). */
const pkcs8Head = Buffer.from('302e020100300506032b657004220420', 'hex');

/** The same key for the same secret and purpose; neither can be told from it. */
export function signingKey(secret: Buffer, purpose: string): KeyObject {
  const seed = createHmac('sha256', secret).update(purpose).digest();
  return createPrivateKey({ key: Buffer.concat([pkcs8Head, seed]), format: 'der', type: 'pkcs8' });
}

/** 43 letters of base64url. */
export function publicKeyText(key: KeyObject): string {
  return createPublicKey(key).export({ format: 'jwk' }).x ?? '';
}

/** @throws {Error} for what is no such key */
export function publicKeyOf(text: string): KeyObject {
  return createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x: text }, format: 'jwk' });
}

/** @param json an object with at least one field */
export function signJson(key: KeyObject, place: string, json: string): string {
  return `${json.slice(0, -1)},"signature":"${sign(null, statement(place, json), key).toString('base64')}"}`;
}

/** Readers poll a value that rarely changes, so each key remembers the last one that it verified. */
const lastVerified = new WeakMap<KeyObject, { readonly place: string; readonly text: string }>();

/** The object without its signature; `null` where that is not of this key, this place and this text. */
export function readSigned(key: KeyObject, place: string, text: string): string | null {
  const [field = '', signature] = ending.exec(text) ?? [];
  if (signature === undefined) return null;
  const json = `${text.slice(0, -field.length)}}`;
  const last = lastVerified.get(key);
  if (last?.place === place && last.text === text) return json;
  if (!verify(null, statement(place, json), key, Buffer.from(signature, 'base64'))) return null;
  lastVerified.set(key, { place, text });
  return json;
}

const statement = (place: string, json: string): Buffer => Buffer.from(`${place}\n${json}`);
