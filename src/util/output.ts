import { RegentError, errorMessageOf } from '../domain/errors.ts';
import { withCommandName } from './installation.ts';
import { nameHints, nameHintsInJson } from '../domain/hint.ts';
import type { LostVariable } from '../domain/jupyter/kernels.ts';

/** A command's output streams, injected so that tests can read them. The text may contain untrusted content from containers. */
export interface Output {
  /** Writes the result: one JSON document with `--json`. */
  readonly out: (text: string) => void;
  /** Like `out`, for a user's data: nothing in it is taken for a suggested command. */
  readonly data?: (text: string) => void;
  /** Progress and errors. */
  readonly err: (text: string) => void;
  /** Writes a cursor control sequence. `out` and `err` cannot, because they strip control characters. */
  readonly move: (sequence: '\r\u001b[K' | '\u001b[2J\u001b[H') => void;
  /** Keeps a lost variable for the command's result. */
  readonly noteLost?: (variable: LostVariable) => void;
  readonly json: boolean;
  readonly quiet: boolean;
  /** Whether progress lines may be redrawn: standard error is a terminal, and colours are allowed. */
  readonly redraw: boolean;
}

/**
 * Terminal control characters (ECMA-48: C0 except tab and newline, DEL, C1), and characters that reorder text (Unicode, "Bidirectional
 * Character Types").
 */
// oxlint-disable-next-line no-control-regex
const controlCharacters = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/** Replaces terminal control characters with U+FFFD, or with a Unicode escape in JSON. */
export function printable(text: string, json = false): string {
  return text
    .replaceAll('\r\n', '\n')
    .replace(controlCharacters, (character) => (json ? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}` : '�'));
}

interface Stream {
  write(text: string): unknown;
}

export function createOutput(
  { json, quiet, redraw }: Pick<Output, 'json' | 'quiet' | 'redraw'>,
  stdout: Stream = process.stdout,
  stderr: Stream = process.stderr,
): Output {
  return {
    out: (text) => void stdout.write(printable(withCommandName(text), json)),
    data: (text) => void stdout.write(printable(text, json)),
    err: (text) => void stderr.write(printable(withCommandName(text))),
    move: (sequence) => void (sequence.startsWith('\r') ? stderr : stdout).write(sequence),
    json,
    quiet,
    redraw,
  };
}

/** Adds the cluster's `--name` to the commands that the output suggests. */
export function withClusterName(output: Output, name: string, environment: NodeJS.ProcessEnv): Output {
  // Even the default cluster needs --name while the environment selects another.
  const defaultName = environment['REGENT_NAME'] === name ? undefined : environment['REGENT_NAME'];
  return {
    ...output,
    out: (text) => output.out((output.json ? nameHintsInJson : nameHints)(text, name, defaultName)),
    err: (text) => output.err(nameHints(text, name, defaultName)),
  };
}

/** Prints a command's result: the document with `--json`, and otherwise the text, which gets a final newline. */
export function printResult(output: Output, document: unknown, text: string): void {
  output.out(`${output.json ? JSON.stringify(document) : text}\n`);
}

/** For a result that consists of a user's data. */
export const verbatim = (output: Output): Output => ({ ...output, out: output.data ?? output.out });

/** Prints a warning, also with `--quiet`. */
export const warn = (output: Output, message: string): void => output.err(`regent: warning: ${message}\n`);

/** Minimum interval between a phase's progress lines when they cannot be redrawn. */
const lineIntervalMs = 10_000;

/** Shows one line per phase, with its duration. On a terminal the line is redrawn; otherwise it is printed when the phase ends. */
export class Progress {
  readonly #output: Output;
  #open: { title: string; startedMs: number; saidMs: number } | null = null;

  constructor(output: Output) {
    this.#output = output;
  }

  /** Runs one phase and shows how long it took. */
  async phase<T>(title: string, work: () => Promise<T>): Promise<T> {
    this.begin(title);
    try {
      const result = await work();
      this.end();
      return result;
    } catch (error) {
      this.#open = null;
      if (this.#output.redraw) this.#output.err('\n');
      throw error;
    }
  }

  begin(title: string): void {
    this.#open = { title, startedMs: performance.now(), saidMs: performance.now() };
    if (this.#output.redraw && !this.#output.quiet) this.#output.err(`  … ${title}`);
  }

  /** Shows what the current phase is waiting for: immediately on a terminal, otherwise at most every `lineIntervalMs`. */
  detail(text: string): void {
    if (this.#open === null || this.#output.quiet) return;
    const line = `  … ${this.#open.title}: ${text}`;
    if (this.#output.redraw) {
      this.#output.move('\r\u001b[K');
      this.#output.err(line.slice(0, 156));
      return;
    }
    if (performance.now() - this.#open.saidMs < lineIntervalMs) return;
    this.#open.saidMs = performance.now();
    this.#output.err(`${line}\n`);
  }

  end(): void {
    if (this.#open === null) return;
    const seconds = ((performance.now() - this.#open.startedMs) / 1000).toFixed(1);
    const line = `  ✓ ${this.#open.title} (${seconds} s)\n`;
    this.#open = null;
    if (this.#output.quiet) return;
    if (this.#output.redraw) this.#output.move('\r\u001b[K');
    this.#output.err(line);
  }
}

/** Prints each phase with its duration when it finishes. Unlike with `Progress`, phases may run concurrently. */
export function phasesOf(output: Output): <T>(title: string, work: () => Promise<T>) => Promise<T> {
  return async (title, work) => {
    const beganMs = performance.now();
    const result = await work();
    if (!output.quiet) output.err(`  ✓ ${title} (${((performance.now() - beganMs) / 1000).toFixed(1)} s)\n`);
    return result;
  };
}

/** The exit status for an error: 1 for a failed operation or check, 2 for invalid input, 3 if the host lacks a requirement. */
export function exitStatusOf(error: unknown): number {
  if (!(error instanceof RegentError)) return 1;
  if (error.code === 'REGENT_USAGE') return 2;
  return error.code === 'REGENT_MACHINE' ? 3 : 1;
}

/** Formats an error for the terminal: message, cause and next step. */
export function describeError(error: unknown): string {
  if (!(error instanceof RegentError)) {
    const message = errorMessageOf(error);
    // Any other error is a bug in Regent: REGENT_TRACE=1 shows where.
    const stack = process.env['REGENT_TRACE'] === '1' && error instanceof Error ? `\n${error.stack ?? ''}` : '';
    return `regent: unexpected error: ${message}${stack}\n  Run the command again with REGENT_TRACE=1 and report the output.\n`;
  }
  const cause = error.cause instanceof Error && !error.message.includes(error.cause.message) ? `\n  because: ${error.cause.message}` : '';
  const next = error.next === undefined ? '' : `\n  ${error.next}`;
  return `regent: ${error.message}${cause}${next}\n`;
}

/** Formats an error as JSON: `{"error":{"code","message","because","next"}}`. `because` and `next` are optional. */
export function errorDocument(error: unknown): string {
  const because = error instanceof Error && error.cause instanceof Error ? error.cause.message : undefined;
  const known = error instanceof RegentError ? { code: error.code, next: error.next } : { code: 'REGENT_UNEXPECTED' };
  return `${JSON.stringify({ error: { message: errorMessageOf(error), because, ...known } })}\n`;
}

/** Columns padded to their widest cell. */
export function table(rows: readonly (readonly string[])[]): string {
  const widths: number[] = [];
  for (const row of rows) row.forEach((cell, k) => (widths[k] = Math.max(widths[k] ?? 0, cell.length)));
  return rows
    .map((row) =>
      row
        .map((cell, k) => (k === row.length - 1 ? cell : cell.padEnd(widths[k] ?? 0)))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}
