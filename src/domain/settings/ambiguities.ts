/** Valid values that have a second plausible reading. Each keeps its meaning, and the user is told which that is. */
import { formatAddress, parseNetwork } from '../../util/ipv4.ts';
import { excerpt } from './messages.ts';
import type { ValueKind } from './spec.ts';

export interface Reading {
  readonly flag: string;
  readonly placeholder: ValueKind<unknown>['placeholder'];
  /** As the user wrote it. */
  readonly typed: string;
  /** The canonical text that is used. */
  readonly taken: string;
  /** The canonical text of another spelling; `null` if that is invalid. */
  readonly canonical: (text: string) => string | null;
}

/** Returns what the value means and how to write it clearly, or `false` if it has one reading. */
type Rule = (reading: Reading) => string | false;

const units: Readonly<Record<string, string>> = { MIB: ' MiB', MS: ' ms' };
const isQuantity = (placeholder: string): boolean => /^(N|MIB|MS|DURATION|N\|DURATION|ADDRESS:PORT)$/.test(placeholder);

const leadingZero: Rule = ({ placeholder, typed, taken }) =>
  isQuantity(placeholder) &&
  /(^\+?|:)0+[1-7][0-7]+$/.test(typed) &&
  `is read as ${taken.replace(/(?<=^|:)0+(?=\d+$)/, '')}. Omit the leading zero, which some programs take for octal.`;

const thousandsSeparator: Rule = ({ placeholder, typed, taken, canonical }) => {
  const grouped = typed.replace(/(?<![\d.])([1-9]\d{0,2})\.(\d{3})(?![\d.])/g, '$1$2');
  return (
    isQuantity(placeholder) &&
    grouped !== typed &&
    canonical(grouped) !== null &&
    `is read with a decimal point${taken === typed ? '' : `, as ${taken}${units[placeholder] ?? ''}`}. For thousands, write "${grouped}".`
  );
};

const decimalSizeUnit: Rule = ({ placeholder, typed, taken }) =>
  placeholder === 'MIB' &&
  /[1-9].*[kmgt]b$/i.test(typed) &&
  `is read as ${taken} MiB, in powers of 1024. Write "${typed.slice(0, -1).toUpperCase()}iB".`;

/** `M` is a month for systemd, and `m` is one in restic's retention. */
const minutesOrMonths: Rule = ({ flag, placeholder, typed, canonical }) => {
  const count = flag === 'backup-keep' ? /([\d.]+) ?m(?![a-z])/i : /([\d.]+) ?M(?![A-Za-z])/;
  const asMonths = typed.replace(count, (_, months: string) => `${Number(months) * 30}d`);
  return (
    flag.startsWith('backup-') &&
    isQuantity(placeholder) &&
    asMonths !== typed &&
    canonical(asMonths) !== null &&
    `counts minutes, not months. Write "${typed.replace(count, '$1min')}" or "${asMonths}".`
  );
};

/** URL parsers and resolvers read a zero-padded part as octal. Settings that take a bare address refuse it. */
const paddedAddress: Rule = ({ taken }) => {
  const addresses = /^(\w+:){1,2}\/\/|^(sftp|s3):/.test(taken) ? (taken.match(/(?<=[/@,:])\d+(\.\d+){3}(?=[:/,]|$)/g) ?? []) : [];
  const padded = addresses.find((address) => /\b0+[1-7][0-7]+\b/.test(address));
  const actual = padded !== undefined && URL.parse(`http://${padded}`)?.hostname;
  return typeof actual === 'string' && `has the octal address ${padded}, which is ${actual}. Omit the leading zeros.`;
};

const remoteLookingFolder: Rule = ({ placeholder, typed }) =>
  placeholder === 'LOCATION' &&
  /^[\w-]*[@._-][\w.@-]*:|^\d[\w.]*:/.test(typed) &&
  `is read as a local folder. For a server, start it with "sftp:", and for a folder with "./".`;

/** One item of `egress` that opens more, or less, than it may seem to. */
function egressItem(item: string): string | false {
  if (/^(all|any|\*)$/i.test(item)) return 'is read as "internet", which excludes private networks. Write "internet" or "direct".';
  if (item.startsWith('.'))
    return `opens ${item.slice(1)} as well as its subdomains. Write "*${item}", and add "${item.slice(1)}" if needed.`;
  const network = parseNetwork(item);
  const whole = network !== null && `${formatAddress(network.base)}/${network.bits}`;
  return item.includes('/') && whole !== false && whole !== item && `opens all of ${whole}. Write that, or the address alone.`;
}

const rules: readonly Rule[] = [leadingZero, thousandsSeparator, decimalSizeUnit, minutesOrMonths, paddedAddress, remoteLookingFolder];

/** One sentence for each ambiguity of a valid value. Each starts with the value in quotes. */
export function ambiguitiesOf(reading: Reading): readonly string[] {
  const items = reading.flag === 'egress' ? (reading.typed.match(/[^\s,]+/g) ?? []) : [];
  // Only the canonical form of a URL is sure to have the scheme by which `excerpt` finds its password.
  const shown = reading.placeholder === 'URL' ? reading.taken : reading.typed;
  return [...rules.map((rule) => [shown, rule(reading)] as const), ...items.map((item) => [item, egressItem(item)] as const)].flatMap(
    ([text, advice]) => (advice === false ? [] : `"${excerpt(text)}" ${advice}`),
  );
}
