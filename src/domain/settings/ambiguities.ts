/** Valid values with a second plausible reading, of which the wrong one can delete backups, misplace them or open a network. */
import { formatAddress, parseNetwork } from '../../util/ipv4.ts';
import { UsageError } from '../errors.ts';
import { excerpt } from './messages.ts';
import type { ValueKind } from './spec.ts';

type Setting = Pick<ValueKind<unknown>, 'placeholder' | 'read' | 'normalize'> & { readonly flag: string };

interface Reading extends Pick<Setting, 'flag' | 'placeholder'> {
  /** As the user wrote it. */
  readonly typed: string;
  /** The canonical text that would be used. */
  readonly taken: string;
  readonly isValid: (text: string) => boolean;
}

/** Returns how to write each of the value's readings, or `false` if it has only one. */
type Rule = (reading: Reading) => string | false;

const isQuantity = (placeholder: string): boolean => /^(N|MIB|MS|DURATION|N\|DURATION)$/.test(placeholder);

const thousandsSeparator: Rule = ({ placeholder, typed, isValid }) => {
  const grouped = typed.replace(/(?<![\d.])([1-9]\d{0,2})\.(\d{3})(?![\d.])/g, '$1$2');
  return (
    isQuantity(placeholder) && grouped !== typed && isValid(grouped) && `For thousands, write "${grouped}". Otherwise use fewer decimals.`
  );
};

/** `M` is a month for systemd, and `m` is one in restic's retention. */
const minutesOrMonths: Rule = ({ flag, placeholder, typed, isValid }) => {
  const count = flag === 'backup-keep' ? /([\d.]+) ?m(?![a-z])/i : /([\d.]+) ?M(?![A-Za-z])/;
  const asMonths = typed.replace(count, (_, months: string) => `${Number(months) * 30}d`);
  return (
    flag.startsWith('backup-') &&
    isQuantity(placeholder) &&
    asMonths !== typed &&
    isValid(asMonths) &&
    `For minutes, write "${typed.replace(count, '$1min')}", and for months "${asMonths}".`
  );
};

/** URL parsers and resolvers read a zero-padded part as octal. Settings that take a bare address refuse it. */
const paddedAddress: Rule = ({ taken }) => {
  const addresses = /^(\w+:){1,2}\/\/|^(sftp|s3):/.test(taken) ? (taken.match(/(?<=[/@,:])\d+(\.\d+){3}(?=[:/,]|$)/g) ?? []) : [];
  const padded = addresses.find((address) => /\b0+[1-7][0-7]+\b/.test(address));
  const actual = padded !== undefined && URL.parse(`http://${padded}`)?.hostname;
  return typeof actual === 'string' && `Omit the leading zeros: in octal, ${padded} is ${actual}.`;
};

const remoteLookingFolder: Rule = ({ placeholder, typed }) =>
  placeholder === 'LOCATION' &&
  /^[\w-]*[@._-][\w.@-]*:|^\d[\w.]*:/.test(typed) &&
  'For a server, start it with "sftp:", and for a folder with "./".';

const addressWithPrefix: Rule = ({ flag, typed }) => {
  for (const item of flag === 'egress' ? (typed.match(/[\d.]+\/\d+/g) ?? []) : []) {
    const network = parseNetwork(item);
    const whole = network === null ? item : `${formatAddress(network.base)}/${network.bits}`;
    if (whole !== item) return `For the whole network, write "${whole}", and for one host its address alone.`;
  }
  return false;
};

const rules: readonly Rule[] = [thousandsSeparator, minutesOrMonths, paddedAddress, remoteLookingFolder, addressWithPrefix];

/**
 * An invalid value passes, because `readSettings` refuses it.
 * @throws {UsageError} if the value has a second reading
 */
export function refuseAmbiguity({ flag, placeholder, read, normalize }: Setting, place: string, typed: string, taken: string): void {
  if (read(taken) === null) return;
  const isValid = (text: string): boolean => [text, normalize?.(text) ?? text].some((each) => read(each) !== null);
  const next = rules.map((rule) => rule({ flag, placeholder, typed: typed.trim(), taken, isValid })).find((advice) => advice !== false);
  // Only the canonical form of a URL is sure to have the scheme by which `excerpt` finds its password.
  if (next !== undefined) throw new UsageError(`${place}: "${excerpt(placeholder === 'URL' ? taken : typed)}" is ambiguous`, { next });
}
