import { UsageError } from '../domain/errors.ts';

/** @throws {UsageError} unless the value is an integer within the bounds */
export function integerOption(flag: string, value: string | number, min: number, max: number): number {
  const number = Number(value);
  if (Number.isInteger(number) && number >= min && number <= max) return number;
  throw new UsageError(`--${flag}: invalid value "${value}"`, { next: `Use an integer from ${min} to ${max}.` });
}
