/** Tells the user when the session has ended, and reconnects the page after the next login. */
import type { JupyterFrontEnd } from '@jupyterlab/application';
import { PageConfig } from '@jupyterlab/coreutils';
import { ServerConnection, type Terminal } from '@jupyterlab/services';
import { request } from '../request.ts';

const checkEveryMs = 5_000;

/** Resolves to whether the browser is logged in, or to `null` if the server does not say. */
const hasSession = (): Promise<boolean | null> =>
  request('api/me?no_track_activity=1').then(
    () => true,
    (error: unknown) => (error instanceof ServerConnection.ResponseError && error.response.status === 403 ? false : null),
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

export async function watchSession(app: JupyterFrontEnd): Promise<void> {
  // JupyterLab's notifications load their code on first use, which needs a session.
  const banner = Object.assign(document.createElement('div'), { id: 'regent-logged-out', role: 'alert' });
  // Another tab keeps this one's unsaved changes. It ends on the account page, so that no second JupyterLab opens.
  const link = Object.assign(document.createElement('a'), {
    textContent: 'Log in',
    href: `${PageConfig.getBaseUrl()}login/account`,
    target: '_blank',
  });
  banner.append('Your session has ended. ', link);
  const waiting: (() => void)[] = [];

  async function check(): Promise<void> {
    const isLoggedIn = await hasSession();
    if (isLoggedIn === false && !banner.isConnected) document.body.append(banner);
    if (isLoggedIn !== true) return;
    if (banner.isConnected) reconnectTerminals(app);
    banner.remove();
    for (const resume of waiting.splice(0)) resume();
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
