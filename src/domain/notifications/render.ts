/** Turns a message into a webhook's JSON or a mail. A notebook's text can neither format it, mention people nor reach a header. */
import { nameHints } from '../hint.ts';
import { formatInstant } from '../jobs/job.ts';
import { isMasked } from '../secrets/user-secrets.ts';
import type { Message, Notice } from './outbox.ts';

export interface Sender {
  readonly cluster: string;
  /** The URL against which a notice's path is resolved. */
  readonly url: string;
  /** Values to mask. A job has already masked those that it was started with. */
  readonly secrets: readonly string[];
}

export interface Letter {
  readonly id: string;
  readonly cluster: string;
  readonly time: string;
  readonly events: readonly (Omit<Notice, 'path'> & { readonly url?: string })[];
  /** An HTML file. Only a mail may have one. */
  readonly attachment?: { readonly filename: string; readonly base64: string };
}

const maxDetailLength = 500;

export function letterOf({ id, atMs, notices }: Omit<Message, 'doneFor'>, { cluster, url, secrets }: Sender): Letter {
  const lines = secrets.flatMap((value) => [value, ...value.split('\n').map((line) => line.trim())]);
  const masked = lines.filter(isMasked).toSorted((a, b) => b.length - a.length);
  const clean = (text: string): string =>
    masked
      .reduce((rest, value) => rest.replaceAll(value, '***'), text)
      .replaceAll(/[\p{Cc}\p{Bidi_Control}\u2028\u2029]+/gu, ' ')
      .slice(0, maxDetailLength)
      .toWellFormed();
  const events = notices.map(({ detail, advice, path, ...notice }) => ({
    ...notice,
    ...(detail !== undefined && { detail: clean(detail) }),
    ...(advice !== undefined && { advice: nameHints(advice, cluster) }),
    ...(path !== undefined && { url: new URL(path, url).href }),
  }));
  return { id, cluster, time: formatInstant(atMs), events };
}

/** Escapes text for a code span. Slack reads `<…>` even there, and a zero-width space keeps `@channel` from being a mention. */
const escapeChat = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;').replaceAll('`', "'").replaceAll('@', '@\u200b');

const joinLines = (...lines: readonly (string | undefined)[]): string => lines.filter(Boolean).join('\n');

export function chatTextOf(letter: Letter, escape: (text: string) => string): string {
  const fence = '```';
  const parts = letter.events.map(({ title, detail, advice, url }) =>
    joinLines(`[${letter.cluster}] ${escape(title).replaceAll('"', '`')}`, detail && joinLines(fence, escape(detail), fence), advice, url),
  );
  return parts.join('\n\n');
}

/** Adds the `text` that Slack and Mattermost show. They ignore the other fields. */
export const webhookBodyOf = (letter: Letter): Letter & { readonly text: string } => ({ text: chatTextOf(letter, escapeChat), ...letter });

export function mailOf({ cluster, events }: Letter): { readonly subject: string; readonly text: string } {
  const parts = events.map(({ title, detail, advice, url }) => joinLines(title, detail && `    ${detail}`, advice, url));
  const more = events.length > 1 ? `, and ${events.length - 1} more` : '';
  return { subject: `[${cluster}] ${events[0]?.title}${more}`, text: `${parts.join('\n\n')}\n` };
}
