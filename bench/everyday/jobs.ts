/** The requests and kernel calls that everyday workloads are made of. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { baseLocks, cacheDirectory } from '../../src/host/image/image.ts';
import { fetchWheels } from '../../src/host/image/wheels.ts';
import type { JupyterClient } from '../../test/servers/hosts/site/jupyter-client.ts';

const { REGENT_FILES = 10_000, REGENT_REPOSITORY_FILES = 500 } = process.env;
export const sizes = { listed: Number(REGENT_FILES), tracked: Number(REGENT_REPOSITORY_FILES) };
assert.ok(
  Object.values(sizes).every((size) => Number.isInteger(size) && size > 0),
  'REGENT_FILES and REGENT_REPOSITORY_FILES take positive integers',
);
/** For `JupyterClient`: a job takes minutes on three test hosts. */
export const slowdown = 120;

/** Lists the folder of `create_folder`, and resolves to the milliseconds. */
export async function timeListing(client: JupyterClient, files = sizes.listed): Promise<number> {
  const { ms, body } = await timeRequest(client, 'GET', `many-${files}`);
  assert.equal((JSON.parse(body) as { content: unknown[] }).content.length, files);
  return ms;
}

/** Starts a kernel with jobs.py. The result evaluates a call of one of its functions, and resolves to the milliseconds by job. */
export async function loadJobs(
  client: JupyterClient,
  cleanup: AsyncDisposableStack,
): Promise<(expression: string) => Promise<Partial<Record<string, number>>>> {
  // Without a path, the kernel would work on the container's own disk.
  const { id: kernel } = JSON.parse(String(await client.request('POST', '/api/kernels', { path: '' }))) as { id: string };
  cleanup.defer(() => client.stopKernel(kernel));
  await client.runInKernel(kernel, readFileSync(join(import.meta.dirname, 'jobs.py'), 'utf8'));
  return async (expression) => {
    const output = await client.runInKernel(kernel, `print("\\n" + __import__("json").dumps(${expression}))`);
    const result = /^\{.*\}$/m.exec(output) ?? assert.fail(`${expression} printed: ${output}`);
    return JSON.parse(result[0]) as never;
  };
}

export async function timeRequest(
  client: JupyterClient,
  method: string,
  path: string,
  body?: object,
): Promise<{ ms: number; body: string }> {
  const startMs = performance.now();
  const answer = await client.request(method, `/api/contents/${path}`, body);
  return { ms: performance.now() - startMs, body: answer ?? assert.fail(`${path} is missing`) };
}

export async function elapsedMs(job: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await job();
  return performance.now() - startMs;
}

export const notebookCells = 20;

/** Each version has a new signature, as after an edit. */
export function notebook(version: string, length = notebookCells, outputsOf: (cell: number) => readonly object[] = () => []): object {
  const cells = Array.from({ length }, (_, k) => ({
    id: `cell-${k}`,
    cell_type: 'code',
    source: `# ${version}\n${'total = sum(range(100))\n'.repeat(10)}`,
    metadata: {},
    outputs: outputsOf(k),
    execution_count: null,
  }));
  return { type: 'notebook', content: { cells, metadata: {}, nbformat: 4, nbformat_minor: 5 } };
}

export async function uploadWheels(client: JupyterClient): Promise<void> {
  const own = await fetchWheels(cacheDirectory(), [join(import.meta.dirname, 'requirements.txt')]);
  const image = await fetchWheels(cacheDirectory(), baseLocks('full'));
  for (const wheel of globSync([join(own, '*.whl'), join(image, 'pandas-*.whl')]))
    await timeRequest(client, 'PUT', basename(wheel), { type: 'file', format: 'base64', content: readFileSync(wheel, 'base64') });
}
