import { warnIfAmbiguous } from '../config/warnings.ts';
import { UsageError } from '../domain/errors.ts';

/** @throws {UsageError} unless the value is an integer within the bounds */
export function integerOption(flag: string, value: string | number, min: number, max: number): number {
  const isValid = (text: string | number): boolean => Number.isInteger(Number(text)) && Number(text) >= min && Number(text) <= max;
  if (!isValid(value)) throw new UsageError(`--${flag}: invalid value "${value}"`, { next: `Use an integer from ${min} to ${max}.` });
  warnIfAmbiguous(flag, 'N', String(value), isValid);
  return Number(value);
}
