/** Kinds of setting values that name hosts and addresses. */
import { isIpv4 } from '../../util/ipv4.ts';
import { parseMasters } from '../mesos/masters.ts';
import { parseInspect, parseListen } from './addresses.ts';
import type { ValueKind } from './spec.ts';
import { anyCase, listOf, lowerCase, wholeNumber } from './values.ts';

const loopback = (text: string): string => text.replace(/^localhost(?=:|$)/i, '127.0.0.1');
const lowerCaseScheme = (text: string): string => text.replace(/^[a-z]+:\/\//i, lowerCase);

const addressLike = (port: number): string => `an IPv4 address or localhost, and a port, such as 127.0.0.1:${port}`;

/** A bare port listens on loopback. `:PORT` is refused, because it means every interface to some programs and loopback to others. */
export const listenAddress: ValueKind<string> = {
  placeholder: 'ADDRESS:PORT',
  allowed: addressLike(8888),
  read: (text) => (parseListen(text) === null ? null : text),
  normalize: (text) => (/^\d+$/.test(text) ? `127.0.0.1:${text}` : loopback(text)),
  schema: {
    anyOf: [{ type: 'string', pattern: `^((\\d{1,3}(\\.\\d{1,3}){3}|${anyCase('localhost')}):)?\\d{1,5}$` }, wholeNumber(1, 65_535).schema],
  },
};

export const listenAddressLike = (examplePort: number): ValueKind<string> => ({ ...listenAddress, allowed: addressLike(examplePort) });

export const listenAddressOrFreePort: ValueKind<string> = {
  ...listenAddress,
  allowed: 'an IPv4 address or localhost, and a port (0 picks a free one), such as 127.0.0.1:7000',
  read: (text) => (parseInspect(text) === null ? null : text),
  // A bare 0 or 1 may be meant as off or on.
  normalize: (text) => (/^[01]$/.test(text) ? text : (listenAddress.normalize?.(text) ?? text)),
};

export const hostNames: ValueKind<readonly string[]> = {
  ...listOf(
    (name) => name.split('.').every((label) => /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/.test(label)),
    (name) => name.toLowerCase().replace(/\.$/, ''),
  ),
  placeholder: 'NAME[,NAME]',
  allowed: 'DNS names, separated by commas, such as lab.example.org',
};

const originPattern = /^https?:\/\/[a-z0-9.-]+(:\d+)?$/;
const normalizeOrigin = (text: string): string => text.toLowerCase().replace(/\/$/, '');

export const origin: ValueKind<string> = {
  placeholder: 'ORIGIN',
  allowed: 'a URL without a path, such as https://example.org; the path is base-url',
  read: (text) => (originPattern.test(text) && URL.canParse(text) ? text : null),
  normalize: normalizeOrigin,
  schema: { type: 'string' },
};

export const origins: ValueKind<readonly string[]> = {
  ...listOf((text) => originPattern.test(text), normalizeOrigin),
  placeholder: 'ORIGIN[,ORIGIN]',
  allowed: 'origins, separated by commas, such as https://hub.example.org',
};

export const ipv4Addresses: ValueKind<readonly string[]> = {
  ...listOf(isIpv4, loopback),
  placeholder: 'ADDRESS[,ADDRESS]',
  allowed: 'IPv4 addresses, separated by commas',
};

export const httpUrls: ValueKind<readonly string[]> = {
  ...listOf((url) => /^https?:\/\/\S+$/.test(url), lowerCaseScheme),
  placeholder: 'URL[,URL]',
  allowed: 'http:// or https:// URLs, separated by commas',
};

export const mesosMasters: ValueKind<string> = {
  ...httpUrls,
  placeholder: 'URL',
  allowed: 'http://host:port, a list of them, or zk://host:port,…/path',
  read: (text) => (parseMasters(text) === null ? null : text),
};
