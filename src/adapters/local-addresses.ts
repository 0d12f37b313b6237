import { tryRead } from '../util/files.ts';

/** All addresses of this machine. `os.networkInterfaces()` omits links without a carrier, such as an unused docker0. */
export function localAddresses(): readonly string[] {
  const ipv4 = tryRead('/proc/net/fib_trie')?.match(/[\d.]+(?=\s+\/32 host LOCAL)/g) ?? [];
  const ipv6 = tryRead('/proc/net/if_inet6')?.match(/^[\da-f]{32}/gm) ?? [];
  return [...new Set([...ipv4, ...ipv6.map((digits) => digits.replace(/.{4}(?!$)/g, '$&:'))])];
}
