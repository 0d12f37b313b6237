import { RegentError, wordsOf } from '../domain/errors.ts';
import { withCommandName } from '../installation.ts';

/** What a command may write to; injected, so that tests read it. What it writes may hold names and words of containers' users. */
export interface Output {
  /** The answer: one document where `--json` was asked for. */
  readonly out: (text: string) => void;
  /** Progress and errors. */
  readonly err: (text: string) => void;
  /** Moves the terminal's cursor: the one way for a control sequence, which a text never gets through. */
  readonly move: (sequence: '\r\u001b[K' | '\u001b[2J\u001b[H') => void;
  readonly json: boolean;
  readonly quiet: boolean;
  /** Whether progress may be redrawn: a terminal, colours allowed. */
  readonly redraw: boolean;
}

/**
 * Characters that a terminal obeys instead of showing them (ECMA-48: C0 but for tab and newline, DEL, C1), and those that turn the order of
 * what is read around (Unicode, "Bidirectional Character Types").
 */
// oxlint-disable-next-line no-control-regex
const obeyed = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/** A text without characters that control a terminal; in JSON such a character is kept, written as its number. */
export function printable(text: string, json = false): string {
  return text
    .replaceAll('\r\n', '\n')
    .replace(obeyed, (character) => (json ? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}` : '�'));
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
    err: (text) => void stderr.write(printable(withCommandName(text))),
    move: (sequence) => void (sequence.startsWith('\r') ? stderr : stdout).write(sequence),
    json,
    quiet,
    redraw,
  };
}

/** How often a phase that takes long says what it waits for, where nothing can be redrawn. */
const lineEveryMs = 10_000;

/** A line a phase, with its time: redrawn in a terminal, written once it is done elsewhere. */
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

  /** What the open phase waits for now: at once in a terminal, elsewhere a line from time to time. */
  detail(text: string): void {
    if (this.#open === null || this.#output.quiet) return;
    const line = `  … ${this.#open.title}: ${text}`;
    if (this.#output.redraw) {
      this.#output.move('\r\u001b[K');
      this.#output.err(line.slice(0, 156));
      return;
    }
    if (performance.now() - this.#open.saidMs < lineEveryMs) return;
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

/** Shows each phase with its time when it is done; phases may run side by side. */
export function phasesOf(output: Output): <T>(title: string, work: () => Promise<T>) => Promise<T> {
  return async (title, work) => {
    const beganMs = performance.now();
    const result = await work();
    if (!output.quiet) output.err(`  ✓ ${title} (${((performance.now() - beganMs) / 1000).toFixed(1)} s)\n`);
    return result;
  };
}

/** Exit statuses: 0 done and true, 1 it does not hold or failed, 2 wrong arguments, 3 the machine lacks a part. */
export function exitStatusOf(error: unknown): number {
  if (!(error instanceof RegentError)) return 1;
  if (error.code === 'REGENT_USAGE') return 2;
  return error.code === 'REGENT_MACHINE' ? 3 : 1;
}

/** An error as a person reads it: what, why, and what to do next. */
export function describeError(error: unknown): string {
  if (!(error instanceof RegentError)) {
    const said = wordsOf(error);
    // Any other error is a bug in Regent: REGENT_TRACE=1 shows where.
    const stack = process.env['REGENT_TRACE'] === '1' && error instanceof Error ? `\n${error.stack ?? ''}` : '';
    return `regent: unexpected error: ${said}${stack}\n  Run the command again with REGENT_TRACE=1 and report the output.\n`;
  }
  const cause = error.cause instanceof Error && !error.message.includes(error.cause.message) ? `\n  because: ${error.cause.message}` : '';
  const next = error.next === undefined ? '' : `\n  ${error.next}`;
  return `regent: ${error.message}${cause}${next}\n`;
}

/** The same for a program: `{"error":{"code","message","because","next"}}`, where there is a cause and something to do. */
export function errorDocument(error: unknown): string {
  const because = error instanceof Error && error.cause instanceof Error ? error.cause.message : undefined;
  const known = error instanceof RegentError ? { code: error.code, next: error.next } : { code: 'REGENT_UNEXPECTED' };
  return `${JSON.stringify({ error: { message: wordsOf(error), because, ...known } })}\n`;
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
