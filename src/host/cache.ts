import { resolve } from 'node:path';

/** The cache folder: `REGENT_CACHE`, or `.cache` in the checkout. */
export function cacheDirectory(environment: Record<string, string | undefined> = process.env): string {
  return resolve(environment['REGENT_CACHE'] ?? resolve(import.meta.dirname, '../../.cache'));
}
