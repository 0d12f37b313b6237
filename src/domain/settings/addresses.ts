/** The addresses that Regent listens on. */
import { isIpv4 } from '../../util/ipv4.ts';

interface ListenAddress {
  readonly address: string;
  readonly port: number;
}

/** Splits `ADDRESS:PORT`, where port 0 means any free port; `null` if the text is invalid. */
export function parseInspect(text: string): ListenAddress | null {
  const [, address = '', port] = /^([\d.]+):(0|(?!0+$)\d{1,5})$/.exec(text) ?? [];
  return isIpv4(address) && Number(port) <= 65_535 ? { address, port: Number(port) } : null;
}

/** As `parseInspect`, but refuses port 0. */
export function parseListen(text: string): ListenAddress | null {
  const parsed = parseInspect(text);
  return parsed?.port === 0 ? null : parsed;
}

/** Why an address needs TLS; `null` for a loopback address. */
export function whyTlsIsRequired(listen: string): string | null {
  if (listen === 'off' || listen.startsWith('127.')) return null;
  return `${listen} is reached by other machines, and without TLS tokens and notebooks would be sent unencrypted`;
}

/** The socket of the active daemon's inspector, used if several daemons share one address. */
export function inspectorPath(socket: string): string {
  return socket.replace(/[^/]*$/, 'inspector.sock');
}
