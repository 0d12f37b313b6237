/** CRC-32, as in Python's zlib. The browser's own digests are asynchronous, and missing on a page without TLS. */
const table = Uint32Array.from({ length: 256 }, (_, byte) => {
  let value = byte;
  for (let bit = 0; bit < 8; bit++) value = value & 1 ? 0xedb88320 ^ (value >>> 1) : value >>> 1;
  return value;
});

export function checksum(text: string): number {
  let value = -1;
  for (const byte of new TextEncoder().encode(text)) value = (table[(value ^ byte) & 0xff] ?? 0) ^ (value >>> 8);
  return ~value >>> 0;
}
