/** Quotes a text as one word for a POSIX shell. */
export const singleQuote = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

/** Like `singleQuote`, but leaves a word without special characters as it is. */
export const shellQuote = (text: string): string => (/^[\w@%+=:,./-]+$/.test(text) ? text : singleQuote(text));
