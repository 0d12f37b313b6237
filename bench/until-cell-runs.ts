import { setTimeout as pause } from 'node:timers/promises';
import { runCell } from '../src/verify/jupyter-probe.ts';

const askEveryMs = 10;
const giveUpMs = 120_000;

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
  while (performance.now() - beganMs < giveUpMs) {
    const printed = await run('print(answer)').catch(() => null);
    if (printed !== null) {
      const tookMs = performance.now() - beganMs;
      await fetch(`${url}/api/kernels/${id}`, { method: 'DELETE', headers });
      if (printed.trim() !== '42') throw new Error(`the kernel did not survive: ${printed}`);
      return tookMs;
    }
    await pause(askEveryMs);
  }
  throw new Error('the kernel does not answer');
}

/** Milliseconds from the moment before the kill until a cell that was asked for after it has run. */
export async function untilCellRuns(url: string, token: string, kill: () => void): Promise<number> {
  const headers = { authorization: `token ${token}` };
  const beganMs = performance.now();
  kill();
  for (;;) {
    try {
      const made = await fetch(`${url}/api/kernels`, { method: 'POST', headers, signal: AbortSignal.timeout(10_000) });
      const { id } = (await made.json()) as { id: string };
      const printed = await runCell(`${url.replace('http', 'ws')}/api/kernels/${id}/channels?token=${token}`, 'print(6 * 7)');
      const tookMs = performance.now() - beganMs;
      await fetch(`${url}/api/kernels/${id}`, { method: 'DELETE', headers });
      if (printed.trim() === '42') return tookMs;
    } catch {
      // Nothing answers yet, or what answered has just died.
    }
    await pause(askEveryMs);
  }
}
