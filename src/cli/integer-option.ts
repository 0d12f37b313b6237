import { UsageError } from '../domain/errors.ts';

/** @throws {UsageError} unless the value is an integer within the bounds */
export function integerOption(flag: string, value: string | number, min: number, max: number = Number.MAX_SAFE_INTEGER): number {
  const number = Number(value);
  if (Number.isInteger(number) && number >= min && number <= max) return number;
  const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
  throw new UsageError(`--${flag}: invalid value "${value}"`, { next: `Use an integer ${range}.` });
}
