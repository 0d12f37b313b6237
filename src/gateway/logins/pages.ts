/** The gateway's own pages. They embed the reports' stylesheet, and load nothing from Jupyter. */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { PersonalToken, Role } from '../../domain/logins/state.ts';
import { minPasswordLength } from './passwords.ts';

export const maxTokenDays = 365;
/** A form that got no response, for example because the user stopped the request, can be sent again after this time. */
const resendAfterMs = 10_000;

class Html {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

type Part = Html | string | number | false | undefined | readonly Html[];

/** Escapes every value that is not itself a result of this tag. */
function markup(literals: TemplateStringsArray, ...parts: readonly Part[]): Html {
  const render = (part: Part): string => {
    if (part instanceof Html) return part.text;
    if (typeof part === 'object') return part.map(render).join('');
    return part === false ? '' : String(part ?? '').replaceAll(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
  };
  return new Html(literals.map((literal, k) => literal + render(parts[k])).join(''));
}

const stylesheet = new URL('../../../image/python/src/regent_jupyter/reports/templates/page.css', import.meta.url);
const style = new Html(readFileSync(stylesheet, 'utf8'));

/** Formats a time as the reports do: `Mon 4 Jan 2027, 06:30 UTC`. */
function formatTime(atMs: number): string {
  return new Date(atMs).toUTCString().replace(/, 0?(.+) (\d+:\d+):\d+ GMT/, ' $1, $2 UTC');
}

/**
 * A second submission would cancel the first one's response, and with it a new token or session. A double click's second half can also hit
 * the next page. `replaceState` makes a reload fetch the page, instead of sending its form again.
 */
const formScript = markup`let sentMs = -Infinity;
addEventListener('submit', (event) => {
  if (event.timeStamp - sentMs < ${resendAfterMs}) event.preventDefault();
  else sentMs = event.timeStamp;
});
addEventListener('click', (event) => {
  if (event.detail > 1 && event.target.closest('button, a')) event.preventDefault();
});
history.replaceState(null, '');`;

/** Keeps the name after a refusal. The gateway never repeats it, because it may be a password that was typed into the wrong field. */
const loginScript = markup`const field = document.querySelector('[name=name]');
if (document.querySelector('[role=alert]')) field.value = sessionStorage.getItem('regent-login-name') ?? '';
sessionStorage.removeItem('regent-login-name');
addEventListener('submit', () => sessionStorage.setItem('regent-login-name', field.value));`;

/** Without TLS there is no clipboard API. */
const copyScript = markup`const button = document.getElementById('copy');
button.onclick = async () => {
  const token = document.querySelector('code');
  getSelection().selectAllChildren(token);
  const isCopied = await navigator.clipboard?.writeText(token.textContent).then(() => true, () => false);
  if (isCopied || document.execCommand('copy')) button.textContent = 'Copied';
};`;

/** Allows these scripts, and no other, in a Content-Security-Policy. */
export const scriptSource = [formScript, loginScript, copyScript].map(({ text }) => `'sha256-${hash('sha256', text, 'base64')}'`).join(' ');

export type Page = (clusterName: string) => string;

function page(title: string, problem: string | undefined, content: Html): Page {
  return (cluster) =>
    markup`<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${title} · ${cluster}</title><link rel="icon" href="data:,"><style>${style}</style><script>${formScript}</script>
<body class="narrow"><header><div><small>Jupyter on <strong>${cluster}</strong></small><h1>${title}</h1></div></header><main>
${problem !== undefined && markup`<p class="notice bad" role="alert">${problem}</p>`}${content}</main></html>`.text;
}

interface LoginForm {
  readonly baseUrl: string;
  readonly next: string;
  readonly hasSso: boolean;
  /** After a link from another site, the browser withholds the session cookie for one request. */
  readonly isFromOtherSite: boolean;
}

export function loginPage({ baseUrl, next, hasSso, isFromOtherSite }: LoginForm, problem?: string): Page {
  const query = `?next=${encodeURIComponent(next)}`;
  const content = markup`${isFromOtherSite && markup`<p><a href="${next}">Continue, if you are already logged in</a></p>`}
${hasSso && markup`<nav><a href="${baseUrl}login/sso${query}">Log in with single sign-on</a></nav>`}
<form method="post" action="${baseUrl}login${query}">
<label>Name <input name="name" autocomplete="username" autocapitalize="none" spellcheck="false" required></label>
<label>Password <input name="password" type="password" autocomplete="current-password" required></label>
<button>Log in</button></form><script>${loginScript}</script>`;
  return page('Log in', problem, content);
}

/** Renders the page that is shown while a link opens. The tab stays on this page if the link is a download. */
export function openingPage(baseUrl: string, url: string): Page {
  const content = markup`<p>If no page opens and no download starts, <a href="${url}">continue here</a>.</p>
<p><a href="${baseUrl}">Go to Jupyter</a></p>`;
  return page('Opening the link', undefined, content);
}

const fixedName = (name: string): Html => markup`<label>Name <input name="name" value="${name}" autocomplete="username" readonly></label>`;

const newPassword = (label: string): Html => markup`<label>${label} (at least ${minPasswordLength} characters)
<input name="password" type="password" autocomplete="new-password" minlength="${minPasswordLength}" required></label>`;

export function invitationPage(name: string, problem?: string): Page {
  const content = markup`<form method="post">${fixedName(name)}${newPassword('Password')}<button>Set password</button></form>`;
  return page('Set your password', problem, content);
}

export function passwordPage(name: string, problem?: string): Page {
  const content = markup`<form method="post">${fixedName(name)}
<label>Current password <input name="current" type="password" autocomplete="current-password" required></label>
${newPassword('New password')}<button>Change password</button></form>`;
  return page('Change your password', problem, content);
}

export function passwordChangedPage(baseUrl: string): Page {
  const content = markup`<p>Your other sessions have ended. Your personal tokens still work; you can revoke them on your
<a href="${baseUrl}login/account">account page</a>.</p>`;
  return page('Password changed', undefined, content);
}

export function problemPage(baseUrl: string, problem: string): Page {
  return page('Cannot continue', problem, markup`<p><a href="${baseUrl}login">Go to the login page</a></p>`);
}

export interface AccountView {
  readonly baseUrl: string;
  readonly name: string;
  readonly role: Role;
  readonly hasPassword: boolean;
  readonly tokens: readonly PersonalToken[];
  readonly newToken?: string | undefined;
  /** The fields of a refused form. */
  readonly sent?: URLSearchParams | undefined;
}

export function accountPage({ baseUrl, name, role, hasPassword, tokens, newToken, sent }: AccountView, problem?: string): Page {
  const form = markup`<form method="post"><input type="hidden" name="user" value="${name}">`;
  const rows = tokens.map(
    (token) => markup`<tr><td>${token.name}<td>${role === 'editor' ? token.role : role}
<td>${formatTime(token.expiresMs)}
<td><button name="revoke" value="${token.name}" aria-label="Revoke ${token.name}">Revoke</button>`,
  );
  const table = markup`${form}<table><tr><th>Name<th>Role<th>Expires<th>Action${rows}</table></form>`;
  const created = markup`<p class="notice good" role="status">Copy your new token now. It is not shown again: <code>${newToken}</code>
<button id="copy">Copy</button></p><script>${copyScript}</script>`;
  const content = markup`<p>You are <strong>${name}</strong> (${role}).</p>
<nav><a href="${baseUrl}lab">Open JupyterLab</a>${hasPassword && markup`<a href="${baseUrl}login/password">Change password</a>`}
<a href="${baseUrl}logout">Log out</a></nav><h2>Personal tokens</h2>${newToken !== undefined && created}
${rows.length > 0 && table}${form}
<label>Token name <input name="name" value="${sent?.get('name') ?? ''}" maxlength="64" required></label>
<label>Days until it expires
<input name="days" type="number" min="1" max="${maxTokenDays}" value="${sent?.get('days') ?? 30}" required></label>
<label>Role <select name="role">${role === 'editor' && markup`<option>editor`}
<option${sent?.get('role') === 'viewer' && markup` selected`}>viewer</select></label>
<button>Create token</button></form>`;
  return page('Account', problem, content);
}
