/** Shows who is logged in, tells the user when that changes, and reconnects the page after the next login. */
import type { JupyterFrontEnd } from '@jupyterlab/application';
import { PageConfig } from '@jupyterlab/coreutils';
import { ServerConnection, type Terminal } from '@jupyterlab/services';
import { request } from '../request.ts';

const checkEveryMs = 5_000;

interface User {
  readonly name: string;
  readonly role: string;
}

interface Me {
  readonly identity: { readonly username: string };
  readonly permissions: { readonly contents: readonly string[] };
}

const describe = ({ name, role }: User): string => `${name} (${role})`;

/** Resolves to the browser's user, to `null` without a session, or to `undefined` if the server does not say. */
const fetchUser = (): Promise<User | null | undefined> =>
  request<Me>(`api/me?no_track_activity=1&permissions=${encodeURIComponent('{"contents":["write"]}')}`).then(
    ({ identity, permissions }) => ({ name: identity.username, role: permissions.contents.includes('write') ? 'editor' : 'viewer' }),
    (error: unknown) => (error instanceof ServerConnection.ResponseError && error.response.status === 403 ? null : undefined),
  );

/**
 * Repeats a refused request for a kernel's state once there is a session. JupyterLab sends that request when a kernel's WebSocket fails,
 * and takes a refusal for the kernel's death.
 */
function holdKernelProbes(settings: ServerConnection.ISettings, untilLoggedIn: () => Promise<void>): void {
  const send = settings.fetch;
  const fetch: typeof send = async (input, init) => {
    const response = await send(input, init);
    const isProbe = input instanceof Request && input.method === 'GET' && /\/api\/kernels\/[\w-]+(\?|$)/.test(input.url);
    if (response.status !== 403 || !isProbe) return response;
    await untilLoggedIn();
    return send(input, init);
  };
  Object.assign(settings, { fetch });
}

/** Reconnects the terminals, which wait ever longer between their attempts and then give up. */
function reconnectTerminals({ shell }: JupyterFrontEnd): void {
  for (const widget of shell.widgets('main')) {
    const session = (widget as { content?: { session?: Partial<Terminal.ITerminalConnection> } }).content?.session;
    if (session?.connectionStatus !== 'connected') session?.reconnect?.().catch(() => undefined);
  }
}

/** @param opener the user who opened the page */
export async function watchSession(app: JupyterFrontEnd, opener: User, label: HTMLElement): Promise<void> {
  // JupyterLab's notifications load their code on first use, which needs a session.
  const banner = Object.assign(document.createElement('div'), { id: 'regent-logged-out', role: 'alert' });
  // Another tab keeps this one's unsaved changes. It ends on the account page, so that no second JupyterLab opens.
  const link = Object.assign(document.createElement('a'), {
    textContent: 'Log in',
    href: `${PageConfig.getBaseUrl()}login?next=${encodeURIComponent(`${new URL(PageConfig.getBaseUrl()).pathname}login/account`)}`,
    target: '_blank',
  });
  const message = document.createTextNode('');
  const dismiss = Object.assign(document.createElement('button'), { textContent: 'Dismiss' });
  banner.append(message, link, dismiss);
  const waiting: (() => void)[] = [];
  label.textContent = describe(opener);
  /** The page goes on as this user without a banner. */
  let accepted = label.textContent;
  let hadAccess = true;
  dismiss.onclick = () => {
    accepted = label.textContent;
    banner.remove();
  };

  async function check(): Promise<void> {
    const user = await fetchUser();
    if (user === undefined) return;
    label.textContent = user === null ? 'Logged out' : describe(user);
    const hasAccess = user !== null && (user.role === 'editor' || opener.role === 'viewer');
    const text = user === null ? 'Your session has ended. ' : `You are now ${describe(user)}${hasAccess ? '' : ', and cannot save'}. `;
    // A screen reader announces every change.
    if (message.data !== text) message.data = text;
    dismiss.hidden = !hasAccess;
    if (label.textContent === accepted) banner.remove();
    else if (!banner.isConnected) document.body.append(banner);
    if (hasAccess && !hadAccess) reconnectTerminals(app);
    hadAccess = hasAccess;
    if (hasAccess) for (const resume of waiting.splice(0)) resume();
  }

  holdKernelProbes(app.serviceManager.serverSettings, () => {
    void check();
    return new Promise((resolve) => waiting.push(resolve));
  });
  document.addEventListener('visibilitychange', () => void check());
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, checkEveryMs));
    if (!document.hidden) await check();
  }
}
