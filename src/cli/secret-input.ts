/** Reads a secret's value. It is never an argument, which other accounts and the shell's history would see. */
import { isUtf8 } from 'node:buffer';
import { createInterface } from 'node:readline';
import { UsageError, errorMessageOf } from '../domain/errors.ts';
import { binarySecretError, oversizedSecretError, secretLimits } from '../domain/secrets/user-secrets.ts';
import { readAtMost } from '../util/streams.ts';

/** The lines of pasted text arrive within this time. */
const pasteMs = 100;

/**
 * Reads a secret's value from a stream. A single line loses its line break, which `echo` and editors add; several lines, such as a key,
 * stay as they are.
 */
export async function readValue(input: AsyncIterable<Buffer>): Promise<string> {
  const bytes = await readAtMost(input, secretLimits.valueBytes + '\r\n'.length, oversizedSecretError).catch((cause: unknown) => {
    throw cause instanceof UsageError ? cause : new UsageError(`cannot read the value: ${errorMessageOf(cause)}`, { cause });
  });
  if (!isUtf8(bytes)) throw binarySecretError();
  return new TextDecoder().decode(bytes).replace(/^([^\r\n]*)\r?\n$/, '$1');
}

/** Asks for one line on the terminal, without showing it. */
export async function promptForValue(name: string): Promise<string> {
  const terminal = createInterface({ input: process.stdin, terminal: true, historySize: 0 });
  process.stderr.write(`Value of ${name}: `);
  const lines: string[] = [];
  terminal.on('line', (line) => lines.push(line)).once('line', () => setTimeout(() => terminal.close(), pasteMs));
  await new Promise((resolve) => terminal.once('close', resolve));
  process.stderr.write('\n');
  const [value, ...further] = lines;
  if (value === undefined) throw new UsageError('no value was entered, so nothing was changed');
  if ([...further, terminal.line].some((line) => line !== ''))
    throw new UsageError('the prompt takes only one line', { next: 'Pass a longer value with --from-file.' });
  return value;
}
