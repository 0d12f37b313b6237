/** Makes a container's output safe for messages. The notebook user can influence it. */

/** Replaces control characters, and keeps the end of an overlong text. */
export function printable(text: string, maxLength = 80): string {
  const plain = text.replaceAll(/\p{C}/gu, '?');
  return plain.length > maxLength ? `…${plain.slice(1 - maxLength)}` : plain;
}

export const lastLine = (output: string): string => printable(output.trim().split('\n').at(-1) ?? '', 200);
