/** What the cases share: three containers, one browser, and one address that follows the serving Jupyter as the gateway's does. */
import assert from 'node:assert/strict';
import type { Browser, BrowserContext } from 'playwright-core';
import { openBrowser } from '../../browser/visitor.ts';
import { KernelClient } from '../features/kernels/client.ts';
import { Fleet, token } from '../features/kernels/fleet.ts';
import { LossyProxy } from '../features/kernels/lossy-proxy.ts';
import type { Notebook } from '../features/outputs/notebook.ts';
import { Tab } from '../features/outputs/tab.ts';

export class World {
  readonly fleet: Fleet;
  readonly context: BrowserContext;
  readonly #browser: Browser;
  readonly #proxy: LossyProxy;

  private constructor(fleet: Fleet, browser: Browser, context: BrowserContext, proxy: LossyProxy) {
    this.fleet = fleet;
    this.context = context;
    this.#browser = browser;
    this.#proxy = proxy;
  }

  static async create(image: string): Promise<World> {
    const fleet = await Fleet.create(image);
    const first = await fleet.add();
    await Promise.all([fleet.add(), fleet.add()]);
    // Kernels then start in the other containers, and survive the failover.
    first.accepts = false;
    await fleet.serve(first);
    const browser = await openBrowser();
    const context = await browser.newContext({ viewport: { width: 1600, height: 1000 } });
    return new World(fleet, browser, context, await LossyProxy.to(first.address));
  }

  get host(): string {
    return `localhost:${this.#proxy.port}`;
  }

  url(path: string): string {
    return `http://${this.host}/${path}?token=${token}`;
  }

  open(notebook: Notebook): Promise<Tab> {
    return Tab.open(this.context, notebook, this.host);
  }

  /** Runs a Bash script in /shared/notebooks as a cell does, and returns its output. Fails if one of its commands fails. */
  async shell(script: string): Promise<string> {
    const client = await KernelClient.start(this.fleet);
    try {
      const request = client.execute(`%%bash\nset -e\ncd /shared/notebooks\nexec 2>&1\n${script}`);
      const output = await client.result(request);
      assert.deepEqual(client.of(request, 'error'), [], output);
      return output;
    } finally {
      await client.shutDown();
    }
  }

  /** Kills the leader's container with all its processes and local files. */
  async failOver(): Promise<void> {
    const { leader, follower } = this.fleet;
    this.#proxy.target = null;
    await leader.container.end();
    this.fleet.drop(leader);
    await this.fleet.serve(follower);
    this.#proxy.target = follower.address;
  }

  async close(): Promise<void> {
    await this.#browser.close();
    this.#proxy.close();
    await this.fleet.close();
  }
}
