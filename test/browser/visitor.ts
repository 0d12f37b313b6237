/** Opens the inspector in Chromium, and records console errors and cross-origin requests. */
import assert from 'node:assert/strict';
import { chromium, type Browser, type BrowserContextOptions, type Locator, type Page } from 'playwright-core';

/** Playwright's timeout. It is generous for busy machines, and delays only a failing test. */
const timeoutMs = 120_000;
const executablePath = process.env['CHROMIUM'] ?? '/usr/bin/chromium';

/** Clicks twice at the same place, as slowly as a person's double click, which leaves the page time to change in between. */
export async function clickTwice(target: Locator): Promise<void> {
  await target.click({ trial: true });
  const { x, y, width, height } = (await target.boundingBox()) ?? assert.fail('not visible');
  await target.page().mouse.dblclick(x + width / 2, y + height / 2, { delay: 100 });
}

/** @param args additional Chromium arguments */
export function openBrowser(...args: readonly string[]): Promise<Browser> {
  return chromium.launch({
    executablePath,
    args: [
      '--no-sandbox',
      '--headless',
      '--disable-gpu',
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      ...args,
    ],
  });
}

/** The suffix with which the page identifies a task after its hostname: `(s2-i1)`. */
export function handleOf(taskId: string): string {
  return taskId.replace(/^.*-s(\d+)-g\w+-i(\d+)$/, '(s$1-i$2)');
}

export class Visitor implements AsyncDisposable {
  readonly page: Page;
  readonly #origin: string;
  /** Console errors and warnings, and uncaught exceptions. */
  readonly complaints: string[] = [];
  /** The URLs of requests to other origins. */
  readonly foreignRequests: string[] = [];

  private constructor(page: Page, origin: string) {
    this.page = page;
    this.#origin = origin;
    page.on('console', (message) => {
      if (message.type() === 'error' || message.type() === 'warning') this.complaints.push(message.text());
    });
    page.on('pageerror', (error) => this.complaints.push(String(error)));
    page.on('request', (request) => {
      const { host, protocol } = new URL(request.url());
      if (host !== this.#origin && protocol !== 'data:') this.foreignRequests.push(request.url());
    });
    page.on('websocket', (socket) => {
      if (new URL(socket.url()).host !== this.#origin) this.foreignRequests.push(socket.url());
    });
  }

  /** @param prepare runs before the page is loaded */
  static async open(
    browser: Browser,
    url: string,
    options: BrowserContextOptions = {},
    prepare?: (page: Page) => Promise<unknown>,
  ): Promise<Visitor> {
    const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, ...options });
    context.setDefaultTimeout(timeoutMs);
    const visitor = new Visitor(await context.newPage(), new URL(url).host);
    await prepare?.(visitor.page);
    await visitor.page.goto(url);
    return visitor;
  }

  /** Waits until the first frame and the earlier history have loaded. */
  async ready(): Promise<void> {
    await this.page.locator('.view > *').first().waitFor();
    await this.page.locator('.time-now', { hasNotText: 'loading' }).waitFor();
  }

  async show(view: 'Cluster' | 'Statechart' | 'Sequence' | 'Event log' | 'Incidents'): Promise<void> {
    await this.page.getByRole('tab', { name: view }).click();
  }

  async openLanes(): Promise<void> {
    await this.page.getByRole('button', { name: 'Lanes', pressed: false }).click();
  }

  text(selector: string): Promise<string> {
    return this.page.locator(selector).innerText();
  }

  assertClean(): void {
    assert.deepEqual(this.complaints, [], 'the console is silent');
    assert.deepEqual(this.foreignRequests, [], 'there is no cross-origin request');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.page.context().close();
  }
}
