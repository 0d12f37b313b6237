/** Support for benchmarks of a cluster with `--storage`. */
import { mkdtempSync, rmSync } from 'node:fs';
import { deferCleanup } from './cleanup.ts';

/** Creates a temporary folder that `--storage` accepts. */
export function createStorageFolder(): Disposable & { readonly path: string } {
  const path = mkdtempSync('/var/tmp/regent-storage-');
  return { path, ...deferCleanup(() => rmSync(path, { recursive: true })) };
}
