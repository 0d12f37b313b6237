/** Support for benchmarks of a cluster with `--notebook-dir`. */
import { chownSync, mkdtempSync, rmSync } from 'node:fs';
import { deferCleanup } from './cleanup.ts';
import type { Row } from './run.ts';

/** This differs from the containers' uid, so that the mount maps ids. */
const owner = 41234;

/** Creates a temporary folder that `--notebook-dir` accepts. */
export function createNotebookDir(): Disposable & { readonly path: string } {
  const path = mkdtempSync('/var/tmp/regent-notebooks-');
  chownSync(path, owner, owner);
  return { path, ...deferCleanup(() => rmSync(path, { recursive: true })) };
}

export const inNotebookDir = (rows: readonly Row[]): readonly Row[] => withSetting('notebook-dir', rows);

/** Marks rows as measured with a setting. */
export function withSetting(flag: string, rows: readonly Row[]): readonly Row[] {
  return rows.map((row) => {
    const what = `${row.what}, with \`${flag}\``;
    return { ...row, what, ...(row.cells && { cells: row.cells.with(0, what) }) };
  });
}
