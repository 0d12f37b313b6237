/** An open-loop load on Jupyter: requests start at a fixed rate, however slow the responses are, and none is retried. */
import type { RequestInit } from 'undici';
import type { GatewayClient } from '../src/adapters/gateway-client.ts';

export interface LoadResult {
  readonly requests: number;
  readonly failures: readonly string[];
  readonly slowestMs: number;
}

/** Of every 25 requests, one saves a new file, one reads the last acknowledged file back, and the others ask for the user. */
export function steadyLoad(gateway: GatewayClient, token: string, perSecond: number): { stop(): Promise<LoadResult> } {
  const requests: Promise<void>[] = [];
  const failures: string[] = [];
  let slowestMs = 0;
  let saved: string | undefined;

  async function ask(path: string, init: RequestInit = {}): Promise<{ readonly content?: string; readonly identity?: object }> {
    const response = await gateway.ask(`/api/${path}`, {
      ...init,
      headers: { authorization: `token ${token}` },
      signal: AbortSignal.timeout(30_000),
    });
    const body = await response.text();
    if (!response.ok) throw new Error(`${path}: ${response.status} ${body.slice(0, 100)}`);
    return JSON.parse(body) as object;
  }

  async function request(k: number): Promise<void> {
    const last = saved;
    if (k % 25 === 0) {
      const file = `load-${k}.txt`;
      await ask(`contents/${file}`, { method: 'PUT', body: JSON.stringify({ type: 'file', format: 'text', content: file }) });
      saved = file;
    } else if (k % 25 === 12 && last !== undefined) {
      if ((await ask(`contents/${last}`)).content !== last) throw new Error(`${last} has the wrong content`);
    } else if ((await ask('me')).identity === undefined) throw new Error('the response names no user');
  }

  const beganMs = performance.now();
  const timer = setInterval(() => {
    const startedMs = performance.now();
    while (requests.length < ((startedMs - beganMs) * perSecond) / 1_000)
      requests.push(
        request(requests.length)
          .catch((error: Error) => void failures.push(error.cause instanceof Error ? error.cause.message : error.message))
          .finally(() => (slowestMs = Math.max(slowestMs, performance.now() - startedMs))),
      );
  }, 1_000 / perSecond);

  return {
    async stop() {
      clearInterval(timer);
      await Promise.all(requests);
      return { requests: requests.length, failures, slowestMs };
    },
  };
}
