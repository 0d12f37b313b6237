/** The `hosts` setting. The canonical text of a host is `[USER@]HOST[:PORT][=ADDRESS]`. */
import { isIpv4 } from '../../util/ipv4.ts';
import type { ValueKind } from './spec.ts';
import { listOf } from './values.ts';

export const sshUserPattern = /^\w[\w.@-]*$/;

export interface HostEntry {
  /** `[USER@]HOST[:PORT]` */
  readonly ssh: string;
  readonly user: string | undefined;
  readonly hostname: string;
  readonly port: number | undefined;
  /** Where the other hosts reach it. Default: the address that SSH arrives at. */
  readonly address: string | undefined;
}

/** `null` if the text is invalid. No part of a valid entry can be mistaken for an option of `ssh`. */
export function parseHostEntry(text: string): HostEntry | null {
  const [, ssh, user, hostname, port, address] = /^((?:(\w[\w.@-]*)@)?(\w[\w.-]*)(?::([1-9]\d{0,4}))?)(?:=(.*))?$/.exec(text) ?? [];
  if (ssh === undefined || hostname === undefined || Number(port) > 65_535) return null;
  if ((address !== undefined && !isIpv4(address)) || (/^[\d.]+$/.test(hostname) && !isIpv4(hostname))) return null;
  return { ssh, user, hostname, port: port === undefined ? undefined : Number(port), address };
}

export const hostList: ValueKind<readonly string[]> = {
  ...listOf((text) => parseHostEntry(text) !== null),
  placeholder: 'HOST[,HOST]',
  allowed: 'a list of [USER@]HOST[:PORT], each followed by =ADDRESS if the hosts reach each other at other addresses than SSH does',
};
