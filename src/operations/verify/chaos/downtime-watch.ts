/** Measures downtime by continuously polling Jupyter at the cluster's URL. */
import { reasonOf, type GatewayClient } from '../../../adapters/gateway-client.ts';
import { withTimeout } from '../../../util/wait.ts';

export interface DowntimeWatch {
  /** Resolves at the next successful response. */
  nextResponse(): Promise<void>;
  /** The longest gap between successful responses so far, including the current one. */
  longestMs(): number;
  /** Stops polling. A gap that is still open counts until the first call. */
  stop(): { readonly gapMs: number; readonly failures: readonly string[] };
}

/** Avoids /api/status, which also queries the kernels: Jupyter Server 2.21 returns 500 for it during the 100 ms of a kernel's start. */
const probePath = '/api/me';
/** Requests overlap, so that one stalled request does not hide a recovery. */
const probeIntervalMs = 25;

/** Resolves after the first successful response, or rejects after 20 s. */
export async function watchDowntime(outside: GatewayClient, token: string): Promise<DowntimeWatch> {
  let lastMs = 0;
  let gapMs = 0;
  let failures: string[] = [];
  let stopped = false;
  let waiters: (() => void)[] = [];
  const controller = new AbortController();

  const recordResponse = (): void => {
    const nowMs = performance.now();
    if (lastMs > 0) gapMs = Math.max(gapMs, nowMs - lastMs);
    lastMs = nowMs;
    for (const wake of waiters.splice(0)) wake();
  };
  const probe = async (): Promise<void> => {
    try {
      const response = await outside.ask(probePath, {
        headers: { authorization: `token ${token}` },
        signal: controller.signal,
      });
      await response.arrayBuffer();
      if (stopped) return;
      if (response.ok) recordResponse();
      else failures.push(`${response.status} ${response.statusText}`);
    } catch (error) {
      if (!stopped) failures.push(reasonOf(error));
    }
  };
  const timer = setInterval(() => void probe(), probeIntervalMs);
  const nextResponse = (): Promise<void> => new Promise((resolve) => (waiters = [...waiters, resolve]));
  if ((await withTimeout(nextResponse(), 20_000)) === null) {
    const error = new Error('Jupyter does not answer');
    controller.abort(error);
    clearInterval(timer);
    throw error;
  }
  gapMs = 0;
  failures = [];
  const longestMs = (): number => Math.max(gapMs, performance.now() - lastMs);
  return {
    nextResponse,
    longestMs,
    stop() {
      if (!stopped) {
        stopped = true;
        gapMs = longestMs();
        clearInterval(timer);
        controller.abort();
      }
      return { gapMs, failures };
    },
  };
}
