/** The request bodies of the chat services that do not accept Regent's own JSON. */
import { chatTextOf, webhookBodyOf, type Letter } from './render.ts';

export const namedFormats = ['json', 'teams', 'google-chat', 'discord'] as const;
/** A Microsoft workflow's URL does not reveal whether it posts a card to Teams or reads Regent's fields, so `workflow` has both. */
export type WebhookFormat = (typeof namedFormats)[number] | 'workflow';

const discordCharacters = 2_000;
/** Far below Google's 32,000 bytes in any script. */
const googleCharacters = 4_000;
/** Teams allows about 28 KB, including what it adds to the card. */
const cardBytes = 20_000;
const workflowBytes = 28_000;

export function formatOf({ hostname, pathname }: URL): WebhookFormat {
  const isIn = (...domains: readonly string[]): boolean => domains.some((domain) => `.${hostname}`.endsWith(`.${domain}`));
  if (isIn('logic.azure.com', 'logic.azure.us', 'api.powerplatform.com')) return 'workflow';
  if (isIn('webhook.office.com')) return 'teams';
  if (isIn('chat.googleapis.com')) return 'google-chat';
  return isIn('discord.com', 'discordapp.com') && !/\/slack\/?$/.test(pathname) ? 'discord' : 'json';
}

const cut = (text: string, length: number): string => (text.length > length ? `${text.slice(0, length - 1).toWellFormed()}…` : text);

/** Shortens the details until the body fits, and keeps only the titles as a last resort. */
function fitted<Body>(letter: Letter, render: (letter: Letter) => Body, fits: (body: Body) => boolean): Body {
  const shortened = [Infinity, 200, 60].map((length) => letter.events.map((each) => ({ ...each, detail: cut(each.detail ?? '', length) })));
  const titles = letter.events.map(({ code, title }) => ({ code, title }));
  return shortened.map((events) => render({ ...letter, events })).find(fits) ?? render({ ...letter, events: titles });
}

/** These services decode no entities. A zero-width space breaks `<users/all>`, `<URL|label>` and `@everyone`. */
const escapeMarkup = (text: string): string => text.replaceAll('`', "'").replaceAll(/[<@]/g, '$&\u200b');

function textWithin(letter: Letter, maxLength: number): string {
  const render = (shown: Letter): string => chatTextOf(shown, escapeMarkup);
  const text = fitted(letter, render, ({ length }) => length <= maxLength);
  return cut(text, maxLength);
}

/** Unlike a TextBlock, a TextRun is not read as Markdown. */
const paragraph = (text: string | undefined, style: object = {}): readonly object[] =>
  text ? [{ type: 'RichTextBlock', inlines: [{ type: 'TextRun', text, ...style }] }] : [];

function cardOf({ cluster, events }: Letter): object {
  const body = events.flatMap(({ title, detail, advice, url }) => [
    ...paragraph(`[${cluster}] ${title}`, { weight: 'Bolder' }),
    ...paragraph(detail, { fontType: 'Monospace' }),
    ...paragraph(advice),
    ...(url === undefined ? [] : [{ type: 'ActionSet', actions: [{ type: 'Action.OpenUrl', title: 'Open', url }] }]),
  ]);
  const content = { $schema: 'http://adaptivecards.io/schemas/adaptive-card.json', type: 'AdaptiveCard', version: '1.2', body };
  return { type: 'message', attachments: [{ contentType: 'application/vnd.microsoft.card.adaptive', contentUrl: null, content }] };
}

const bytesOf = (body: object): number => new TextEncoder().encode(JSON.stringify(body)).length;

/** Shortens only what people read. A workflow that processes the events gets them in full. */
function workflowBodyOf(letter: Letter): object {
  const render = (shown: Letter): object => ({ ...webhookBodyOf(shown), events: letter.events, ...cardOf(shown) });
  return fitted(letter, render, (body) => bytesOf(body) <= workflowBytes);
}

export const bodies: Readonly<Record<WebhookFormat, (letter: Letter) => object>> = {
  json: webhookBodyOf,
  teams: (letter) => fitted(letter, cardOf, (card) => bytesOf(card) <= cardBytes),
  workflow: workflowBodyOf,
  'google-chat': (letter) => ({ text: textWithin(letter, googleCharacters) }),
  discord: (letter) => ({ content: textWithin(letter, discordCharacters), allowed_mentions: { parse: [] } }),
};
