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

/** Marks rows as measured with a folder of the host in place of the share. */
export function inNotebookDir(rows: readonly Row[]): readonly Row[] {
  return rows.map((row) => {
    const what = `${row.what}, with \`notebook-dir\``;
    return { ...row, what, ...(row.cells && { cells: row.cells.with(0, what) }) };
  });
}
