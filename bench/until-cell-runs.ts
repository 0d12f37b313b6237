import { setTimeout as pause } from 'node:timers/promises';
import { runCell } from '../src/operations/verify/jupyter-probe.ts';

const retryMs = 10;
const timeoutMs = 120_000;

/** Starts a kernel, and resolves to the milliseconds from the moment before the kill until that same process has answered a cell. */
export async function untilKernelAnswers(url: string, token: string, kill: () => void): Promise<number> {
  const headers = { authorization: `token ${token}` };
  const { id } = (await (await fetch(`${url}/api/kernels`, { method: 'POST', headers })).json()) as { id: string };
  const run = (code: string): Promise<string> => runCell(`${url.replace('http', 'ws')}/api/kernels/${id}/channels?token=${token}`, code);
  await run('answer = 6 * 7');
  // The container has loaded its next spare kernel by then.
  await pause(3_000);
  const beganMs = performance.now();
  kill();
  while (performance.now() - beganMs < timeoutMs) {
    const printed = await run('print(answer)').catch(() => null);
    if (printed !== null) {
      const tookMs = performance.now() - beganMs;
      await fetch(`${url}/api/kernels/${id}`, { method: 'DELETE', headers });
      if (printed.trim() !== '42') throw new Error(`the kernel did not survive: ${printed}`);
      return tookMs;
    }
    await pause(retryMs);
  }
  throw new Error('the kernel does not answer');
}

/** Resolves to the milliseconds from just before the kill until a cell has run in a new kernel. */
export async function untilCellRuns(url: string, token: string, kill: () => void): Promise<number> {
  const headers = { authorization: `token ${token}` };
  const beganMs = performance.now();
  kill();
  while (performance.now() - beganMs < timeoutMs) {
    try {
      const response = await fetch(`${url}/api/kernels`, { method: 'POST', headers, signal: AbortSignal.timeout(10_000) });
      const { id } = (await response.json()) as { id: string };
      const printed = await runCell(`${url.replace('http', 'ws')}/api/kernels/${id}/channels?token=${token}`, 'print(6 * 7)');
      const tookMs = performance.now() - beganMs;
      await fetch(`${url}/api/kernels/${id}`, { method: 'DELETE', headers });
      if (printed.trim() === '42') return tookMs;
    } catch {
      // Jupyter is still down, or was killed during the request.
    }
    await pause(retryMs);
  }
  throw new Error(`no cell runs at ${url}`);
}
