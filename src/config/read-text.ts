/** Reads a configuration file or pipe as text, up to the size limit. */
import { dirname, resolve } from 'node:path';
import { getSystemErrorMessage } from 'node:util';
import { UsageError, errorMessageOf } from '../domain/errors.ts';
import { excerpt } from '../domain/settings/messages.ts';
import { isFile } from '../util/files.ts';
import { readTextFile } from '../util/text-file.ts';
import { configLimits } from './limits.ts';

/**
 * Matches a key followed by a no-break space (from a web page) or a full-width colon (from an East Asian keyboard). YAML accepts neither.
 */
const pastedSeparator = /^([a-z-]+)(?::[\u00A0\u3000]|\uFF1A)/gm;

/** Caches streams by path: a stream can be read only once, but a command reads its configuration several times. */
const streams = new Map<string, string>();

/**
 * @returns the text, and the directory that its relative paths start from: the working directory for a stream
 * @throws {UsageError}
 */
export function readConfigText(file: string): { readonly text: string; readonly directory: string } {
  const path = resolve(file);
  let text: string | null;
  try {
    text = streams.get(path) ?? readTextFile(path, configLimits.fileKib * 1024);
  } catch (error) {
    const { errno } = error as NodeJS.ErrnoException;
    const reason = errno === undefined ? errorMessageOf(error) : getSystemErrorMessage(errno);
    throw new UsageError(`--config: cannot read "${excerpt(file)}": ${reason}`, { next: 'Give the path of a YAML file in UTF-8.' });
  }
  if (text === null)
    throw new UsageError(`${file} exceeds the size limit of ${configLimits.fileKib} KiB`, {
      next: 'Check that --config names the right file.',
    });
  if (!isFile(path) || /^\/(dev\/stdin$|(dev|proc\/\w+)\/fd\/)/.test(path)) streams.set(path, text);
  const lines = text.replace(/^\uFEFF/, '').replace(/\r\n?/g, '\n');
  return { text: lines.replace(pastedSeparator, '$1: '), directory: streams.has(path) ? process.cwd() : dirname(path) };
}
