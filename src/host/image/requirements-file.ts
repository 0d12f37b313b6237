/**
 * Reads a pip requirements file into one self-contained text, which settings, deployments and backups can keep in place of the files.
 * The text is a requirements file again. Markers, hashes and variables stay in it for pip to evaluate.
 */
import { hash } from 'node:crypto';
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { UsageError, errorMessageOf } from '../../domain/errors.ts';
import { excerpt } from '../../domain/settings/messages.ts';
import { isFile } from '../../util/files.ts';
import { readTextFile } from '../../util/text-file.ts';

/** pip takes constraints only from a second file, so the text carries them as comments. */
const constraintMark = '#regent-constraint: ';

/** For a file and all that it includes. Each include counts, so this also bounds the nesting. */
const limits = { sizeMib: 4, includes: 256 } as const;

class LimitExceeded extends Error {}

const fileOption = /^(-[rcf]|--(?:requirement|constraint|find-links)(?=[\s=]))[\s=]*(?:"(.*)"|'(.*)'|(.*))$/;
const linksAmongOptions = /^(-.*\s)?(-f|--find-links)/;
const nextOption = /\s+(?=--[a-z]|-[a-z]\s)/;
/** A path or URL, with an optional `NAME @` before it, and optional extras, markers and options after it. */
const directReference =
  /^(?<name>[\w.-]+\s*(?:\[.*?\])?\s*@\s*)?(?<location>[a-z][a-z+]*:\/\/\S+|[^\s;]*\/[^;]*?|[^\s;]+\.(?:whl|zip|tar\.gz)|\.+)(?<rest>\[.*|\s*;.*|\s+--.*)?$/;
/** How a requirement by name begins. pip checks the rest, and expands variables first. */
const namedRequirement = /^[\w.-]+(\s*\[.*?\])?(\s*($|[(;@<>]|[=!~]=)|\s+-)|\$\{/;

const isUrl = (location: string): boolean => /^[a-z][a-z+]*:\/\//.test(location);
const withoutCredentials = (line: string): string => line.replace(/\/\/\S*@(?=\S*\/)/, '//');

/**
 * A UTF-8 file that names no other file is returned unchanged.
 *
 * @param place how errors name the setting, such as `--requirements`
 * @param saved an earlier result, which is returned if the file exceeds a limit. Releases without limits may have saved it.
 * @throws {UsageError}
 */
export function readRequirements(path: string, place: string, saved?: SavedCopy): string {
  const budget = { bytes: limits.sizeMib * 1024 ** 2, includes: limits.includes };
  try {
    const text = readText(path, place, budget);
    const lines = expand(text, { path, place, isConstraint: false, parents: [], budget });
    return lines.join('\n') === logicalLines(text).join('\n') ? text : lines.map((line) => `${line}\n`).join('');
  } catch (error) {
    if (!(error instanceof LimitExceeded)) throw error;
    const problem = `${place}: ${path} exceeds the limit of ${error.message}`;
    if (saved?.text === undefined)
      throw new UsageError(problem, { next: 'Check that it is the right file. The files that it includes count too.' });
    saved.warn(`${problem}; using its saved copy`);
    return saved.text;
  }
}

interface SavedCopy {
  readonly text: string | undefined;
  readonly warn: (message: string) => void;
}

/** The constraints in a result of `readRequirements`, as a file for pip's `-c`. */
export function constraintsOf(requirements: string): string {
  const marked = requirements.split('\n').filter((line) => line.startsWith(constraintMark));
  return marked.map((line) => `${line.slice(constraintMark.length)}\n`).join('');
}

interface Source {
  readonly path: string;
  readonly place: string;
  readonly isConstraint: boolean;
  /** The real paths of the files that include this one. */
  readonly parents: readonly string[];
  /** What is left of the limits. All files share it. */
  readonly budget: { bytes: number; includes: number };
}

function expand(text: string, source: Source): readonly string[] {
  const lines = logicalLines(text).flatMap((line) => (linksAmongOptions.test(line) ? line.split(nextOption) : line));
  return lines.flatMap((line) => {
    if (line.startsWith(constraintMark)) return line;
    const [, option, ...values] = fileOption.exec(line) ?? [];
    if (option !== undefined) return expandOption(line, option.replace(/^-+/, '')[0] ?? '', values.join(''), source);
    if (/^(-e|--editable)/.test(line)) refuseSourceBuild(line, source);
    if (line.startsWith('-')) return line;
    return `${source.isConstraint ? constraintMark : ''}${withAbsolutePath(line, source)}`;
  });
}

function expandOption(line: string, letter: string, value: string, source: Source): string | readonly string[] {
  const location = value.replace(/\$\{([A-Z0-9_]+)\}/g, (variable, name: string) => process.env[name] || variable);
  if (isUrl(location)) return line;
  const path = resolve(dirname(source.path), location);
  if (letter === 'f') return `--find-links ${pathToFileURL(resolveLocation(location, source)).href}`;
  source.budget.includes -= 1;
  if (source.budget.includes < 0) throw new LimitExceeded(`${limits.includes} includes`);
  const text = readText(path, `${source.place}: "${line}" in ${source.path}`, source.budget);
  const parents = [...source.parents, isFile(source.path) ? realpathSync(source.path) : source.path];
  if (parents.includes(realpathSync(path)))
    throw new UsageError(`${source.place}: ${path} includes itself`, { next: `Remove "${line}" from ${source.path}.` });
  return expand(text, { ...source, path, isConstraint: letter === 'c', parents });
}

function withAbsolutePath(line: string, source: Source): string {
  const { name = '', location, rest = '' } = directReference.exec(line)?.groups ?? {};
  if (location === undefined) return namedRequirement.test(line) ? line : refuseOtherFormat(line, source);
  if (!/\.whl([?#].*)?;?$/.test(location)) refuseSourceBuild(line, source);
  if (isUrl(location)) return line;
  const path = resolveLocation(location, source);
  // The text identifies the image's layer, so it must change when the wheel is rebuilt.
  const digest = existsSync(path) && !source.isConstraint ? ` # ${hash('sha256', readFileSync(path)).slice(0, 16)}` : '';
  return `${name}${path}${rest}${digest}`;
}

/** The file's folder comes first, so that the result does not depend on the working directory. */
function resolveLocation(location: string, { path }: Source): string {
  const beside = resolve(dirname(path), location);
  return existsSync(beside) ? beside : resolve(location);
}

function refuseSourceBuild(line: string, { path, place }: Source): never {
  throw new UsageError(`${place}: "${withoutCredentials(line)}" in ${path} needs a source build, which is not supported`, {
    next: 'Build a wheel with `pip wheel` and name that file, or install the package from a Jupyter terminal.',
  });
}

function refuseOtherFormat(line: string, { path, place }: Source): never {
  throw new UsageError(`${place}: "${excerpt(withoutCredentials(line))}" in ${path} is not a pip requirement`, {
    next: 'Write one package per line, such as numpy>=2. In a conda environment, `pip list --format=freeze` prints such a file.',
  });
}

/** Joins continuations, then drops comments and empty lines. A comment line ends a continuation and never starts one. */
function logicalLines(text: string): readonly string[] {
  const lines: string[] = [];
  let pending = '';
  for (const line of [...text.replace(/^\uFEFF/, '').split(/\r\n|[\n\r\f]/), '']) {
    const isComment = /^\s*#/.test(line);
    if (!isComment && line.endsWith('\\')) {
      pending += line.slice(0, -1);
      continue;
    }
    lines.push(`${pending}${isComment ? '' : line}`.replace(/(^|\s)#.*/, '').trim());
    if (line.startsWith(constraintMark)) lines.push(line);
    pending = '';
  }
  return lines.filter((line) => line !== '');
}

function readText(path: string, place: string, budget: Source['budget']): string {
  let text: string | null;
  try {
    text = readTextFile(path, budget.bytes);
  } catch (cause) {
    throw new UsageError(`${place}: ${path} cannot be read (${errorMessageOf(cause)})`, {
      cause,
      next: 'Pass a UTF-8 file with one package per line.',
    });
  }
  if (text === null) throw new LimitExceeded(`${limits.sizeMib} MiB`);
  budget.bytes -= text.length;
  return text;
}
