/** Commands for a container's kernel supervisor. The notebook user controls its output. */
import { RegentError } from '../../domain/errors.ts';
import { vsCodeSuffix, type SavedKernels, type UnsavedVariable, type Work } from '../../domain/jupyter/kernels.ts';
import type { Node, NodeShell } from '../../ports/node-shell.ts';
import { printable } from './output.ts';
import type { ConnectionPool } from './pool.ts';
import { script } from './scripts.ts';

/** Bounds the size of events and of the status. */
const maxKernels = 200;
const maxVariables = 2_000;

type Entry = Readonly<Record<string, unknown>>;

/** The list's entries that have an id. Throws if the value is not a list. */
function entriesOf(list: unknown): readonly (Entry & { readonly id: string })[] {
  return (list as readonly (Entry | null)[])
    .flatMap((entry) => (typeof entry?.['id'] === 'string' ? { ...entry, id: printable(entry['id']) } : []))
    .slice(0, maxKernels);
}

/** Shortens a path. The UUIDs at the end of a path from VS Code do not count, because messages omit them. */
function notebookLabel(path: string): string {
  const suffix = vsCodeSuffix.exec(path)?.[0] ?? '';
  return printable(path.slice(0, path.length - suffix.length)) + suffix;
}

/** `null` if the text is not a list of kernels. */
export function parseKernels(text: string): readonly Work[] | null {
  try {
    const listed = (JSON.parse(text) as Entry)['kernels'] as readonly (Entry | null)[];
    // A truncated list must keep what a removal waits for.
    const isAwaited = (entry: Entry | null): number => Number(entry?.['busy'] === true || entry?.['isUnsavable'] === true);
    const ordered = listed.length > maxKernels ? listed.toSorted((a, b) => isAwaited(b) - isAwaited(a)) : listed;
    return entriesOf(ordered).map(({ id, notebook, busy, isProgram, isUnsavable }) => ({
      id,
      notebook: typeof notebook === 'string' && notebook !== '' ? notebookLabel(notebook) : null,
      busy: busy === true,
      ...(isProgram === true && { isProgram }),
      ...(isUnsavable === true && { isUnsavable }),
    }));
  } catch {
    return null;
  }
}

const reasonOf = (reason: unknown): string => (typeof reason === 'string' ? printable(reason, 240) : 'unknown');

function variablesOf(reasons: unknown): readonly UnsavedVariable[] {
  const all = Object.entries(reasons as object);
  const variables = all.slice(0, maxVariables).map(([name, reason]) => ({ name: printable(name), reason: reasonOf(reason) }));
  return all.length > maxVariables ? [...variables, { name: '*', reason: `${all.length - maxVariables} more` }] : variables;
}

function parseSaved(text: string, mayWait: boolean): SavedKernels | null {
  try {
    const { saved, failed, unsaved, missingBytes, isBusy } = JSON.parse(text) as Entry & { saved: readonly unknown[] };
    return {
      ...(mayWait && isBusy === true && { isBusy }),
      ...(Number.isSafeInteger(missingBytes) && { missingBytes: Math.max(0, missingBytes as number) }),
      saved: entriesOf(saved.map((id) => ({ id }))).map(({ id }) => id),
      failed: entriesOf(failed).map(({ id, reason }) => ({ id, reason: reasonOf(reason) })),
      ...(unsaved !== undefined && { unsaved: entriesOf(unsaved).map(({ id, variables }) => ({ id, variables: variablesOf(variables) })) }),
    };
  } catch {
    return null;
  }
}

export function kernelCommands(pool: Pick<ConnectionPool, 'run'>): Pick<NodeShell, 'listKernels' | 'saveKernels'> {
  const invalid = (node: Node): never => {
    throw new RegentError('REGENT_NODE_FAILED', `the kernel supervisor in ${node.taskId} sent an invalid response`);
  };
  return {
    async listKernels(node, signal) {
      const output = await pool.run(node, 'listing the kernels', script('kernels', 'list'), signal);
      return parseKernels(output) ?? invalid(node);
    },

    async saveKernels(node, { withinMs, extraMs, mayWait = false }, signal) {
      const seconds = [withinMs, extraMs].map((ms) => String(Math.floor(ms / 1_000)));
      const output = await pool.run(node, 'saving variables', script('kernels', 'save', ...seconds, String(mayWait)), signal);
      return parseSaved(output, mayWait) ?? invalid(node);
    },
  };
}
