/** Parses YAML that holds secrets. The parser's own messages may quote the text, so each mistake has a fixed description. */
import type { ErrorCode } from 'yaml';

const useQuotes = 'Put values with special characters in single quotes.';
const useSpaces = 'Indent with ordinary spaces.';
const mistakes: Partial<Record<ErrorCode, readonly [problem: string, next: string]>> = {
  TAB_AS_INDENT: ['is indented with a tab', useSpaces],
  BAD_INDENT: ['is not aligned with its block, or a bracket is not closed', 'Indent the keys of one block equally.'],
  BLOCK_AS_IMPLICIT_KEY: ['has a colon in its value, or the next line is indented too far', `Check the indentation. ${useQuotes}`],
  DUPLICATE_KEY: ['repeats a key', 'Give each key once. Several webhooks or recipients go into a list.'],
  MULTIPLE_DOCS: ['starts a second document', 'Remove the separator.'],
};

/** Returns the document with every scalar as text, so that a password such as 007 or `no` is kept. */
export async function parseSecretYaml(text: string, refuse: (problem: string, next: string) => never): Promise<unknown> {
  const refuseIndent = (pattern: RegExp, character: string): void => {
    const index = text.split('\n').findIndex((line) => pattern.test(line));
    if (index >= 0) refuse(`line ${index + 1} is indented with ${character}`, useSpaces);
  };
  // Text that was copied from a web page may have these, which YAML takes for a part of the key.
  refuseIndent(/^ *\u00A0\s*(- |[\w-]+:)/, 'a non-breaking space');
  const document = (await import('yaml')).parseDocument(text, { schema: 'failsafe', logLevel: 'error' });
  const [error] = [...document.errors, ...document.warnings];
  if (error !== undefined) {
    // For a tab after spaces, the parser blames the line before it.
    refuseIndent(/^ *\t\s*[^\s#]/, 'a tab');
    const [problem, next] = mistakes[error.code] ?? ['is not valid YAML', useQuotes];
    refuse(`line ${error.linePos?.[0].line} ${problem}`, next);
  }
  try {
    return document.toJS();
  } catch {
    return refuse('a value starts with *, which YAML takes for an alias', useQuotes);
  }
}
