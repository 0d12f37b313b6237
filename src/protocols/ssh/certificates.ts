/**
 * OpenSSH's certificates and key revocation lists as bytes (OpenSSH, PROTOCOL.certkeys and PROTOCOL.krl; RFC 4251, section 5). Made here,
 * so that an authority's private key is in no file and no other program's memory.
 */

export interface CertificateContent {
  readonly kind: 'user' | 'host';
  /** What sshd writes into its log beside a login. */
  readonly keyId: string;
  /** Not 0 for what a revocation list shall reach: certificates without a serial are never in one. */
  readonly serial: bigint;
  /** Accounts that its holder may log in as, or names and addresses of the host. */
  readonly principals: readonly string[];
  /** Seconds since 1970. */
  readonly validAfter: number;
  readonly validBefore: number;
  /** IPv4 address that a user must come from; from anywhere where absent. */
  readonly sourceAddress?: string;
}

export interface Signer {
  /** The authority's public key in SSH's wire format. */
  readonly publicKey: Buffer;
  readonly keyType: 'ssh-ed25519' | 'ecdsa-sha2-nistp256';
  /** 64 bytes: of ed25519 the signature, of ECDSA its two numbers, `r` and `s`. */
  sign(data: Buffer): Buffer;
}

const keyType = 'ssh-ed25519';
const certificateType = 'ssh-ed25519-cert-v01@openssh.com';
/** ed25519 public keys have so many bytes. */
const keyBytes = 32;
/** What a login with a certificate may do beside running a command, in the order of the alphabet. */
const extensions = ['permit-port-forwarding', 'permit-pty', 'permit-user-rc'];

/**
 * @param publicKey one line: `ssh-ed25519`, base64, comment
 * @param nonce 32 bytes of chance
 * @returns one line, as in a `-cert.pub` file
 * @throws {TypeError} where it is no ed25519 key
 */
export function makeCertificate(publicKey: string, content: CertificateContent, nonce: Buffer, signer: Signer): string {
  const sourceAddress = content.sourceAddress === undefined ? [] : [text('source-address'), string(text(`${content.sourceAddress}/32`))];
  const body = Buffer.concat([
    text(certificateType),
    string(nonce),
    string(rawKey(publicKey)),
    uint64(content.serial),
    uint32(content.kind === 'user' ? 1 : 2),
    text(content.keyId),
    string(Buffer.concat(content.principals.map(text))),
    uint64(BigInt(content.validAfter)),
    uint64(BigInt(content.validBefore)),
    string(Buffer.concat(sourceAddress)),
    string(content.kind === 'user' ? Buffer.concat(extensions.flatMap((name) => [text(name), text('')])) : Buffer.alloc(0)),
    text(''),
    string(signer.publicKey),
  ]);
  const signature = Buffer.concat([text(signer.keyType), string(signatureOf(signer, body))]);
  return `${certificateType} ${Buffer.concat([body, string(signature)]).toString('base64')} ${content.keyId}`;
}

/** RFC 5656, section 3.1.2, has the two numbers of ECDSA as integers of their own. */
function signatureOf(signer: Signer, body: Buffer): Buffer {
  const signature = signer.sign(body);
  return signer.keyType === 'ssh-ed25519'
    ? signature
    : Buffer.concat([integer(signature.subarray(0, 32)), integer(signature.subarray(32))]);
}

const krlMagic = Buffer.from('SSHKRL\n\0', 'latin1');
const largestSerial = (1n << 64n) - 1n;

/**
 * A revocation list that refuses every certificate that has a serial, by whatever authority, but those with one of these.
 *
 * @param keyIds refused, too, whatever their serial
 */
export function revokeAllBut(serials: readonly bigint[], keyIds: readonly string[] = []): Buffer {
  const ranges: Buffer[] = [];
  let from = 1n;
  for (const serial of [...serials].sort((a, b) => (a < b ? -1 : 1)).concat(largestSerial + 1n)) {
    if (serial > from) ranges.push(Buffer.from([0x21]), string(Buffer.concat([uint64(from), uint64(serial - 1n)])));
    from = serial + 1n;
  }
  // An empty authority stands for all of them.
  const certificates = Buffer.concat([text(''), text(''), ...ranges, Buffer.from([0x23]), string(Buffer.concat(keyIds.map(text)))]);
  return Buffer.concat([
    krlMagic,
    uint32(1),
    // The list's own number, when it was made, flags: they are told to people, and sshd does nothing by them.
    uint64(0n),
    uint64(0n),
    uint64(0n),
    text(''),
    text(''),
    Buffer.from([1]),
    string(certificates),
  ]);
}

function rawKey(publicKey: string): Buffer {
  const [type, encoded = ''] = publicKey.trim().split(/\s+/);
  const bytes = Buffer.from(encoded, 'base64');
  const head = Buffer.concat([text(keyType), uint32(keyBytes)]);
  if (type !== keyType || bytes.length !== head.length + keyBytes || !bytes.subarray(0, head.length).equals(head))
    throw new TypeError('not an ed25519 key');
  return bytes.subarray(head.length);
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

function uint64(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(value);
  return bytes;
}

/** A positive number: without zeros in front, but for one where the first bit would make it negative (RFC 4251, section 5, `mpint`). */
function integer(bytes: Buffer): Buffer {
  const digits = bytes.subarray(bytes.findIndex((byte) => byte !== 0));
  return string((digits[0] ?? 0) < 0x80 ? digits : Buffer.concat([Buffer.from([0]), digits]));
}

function string(bytes: Buffer): Buffer {
  return Buffer.concat([uint32(bytes.length), bytes]);
}

function text(value: string): Buffer {
  return string(Buffer.from(value, 'utf8'));
}
