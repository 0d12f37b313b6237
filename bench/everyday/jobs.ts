/** Times a user's everyday jobs on one Jupyter server, through its API alone. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { baseLocks, cacheDirectory } from '../../src/provision/image/image.ts';
import { fetchWheels } from '../../src/provision/image/wheels.ts';
import type { JupyterClient } from '../../test/servers/hosts/site/jupyter-client.ts';
import { timeCells } from './cells.ts';

type Job = 'save' | 'open' | 'status' | 'commit' | 'unpack' | 'remove' | 'install' | 'sympy' | 'pandas' | 'list';
export type Measurement = Job | 'cell' | 'print' | 'idleStatus' | 'idleList';
/** Milliseconds. */
export type Samples = Partial<Record<Measurement, number[]>>;

const { REGENT_ROUNDS = 3, REGENT_FILES = 10_000, REGENT_REPOSITORY_FILES = 500 } = process.env;
export const sizes = { rounds: Number(REGENT_ROUNDS), listed: Number(REGENT_FILES), tracked: Number(REGENT_REPOSITORY_FILES) };
const requestsPerRound = 10;
/** For `JupyterClient`: a job takes minutes on three test hosts. */
export const slowdown = 120;

/** @param idleMs if given, `git status` and the listing are timed once more after that long without any access */
export async function timeJobs(client: JupyterClient, idleMs?: number): Promise<Samples> {
  assert.ok(
    Object.values(sizes).every((size) => Number.isInteger(size) && size > 0),
    'REGENT_ROUNDS, REGENT_FILES and REGENT_REPOSITORY_FILES take positive numbers',
  );
  const samples: Samples = {};
  const record = (times: Partial<Record<Measurement, number>>): void => {
    for (const [job, ms] of Object.entries(times)) (samples[job as Measurement] ??= []).push(ms);
  };
  const call = await loadJobs(client);
  const list = async (): Promise<number> => {
    const { ms, body } = await timeRequest(client, 'GET', 'many');
    assert.equal((JSON.parse(body) as { content: unknown[] }).content.length, sizes.listed);
    return ms;
  };

  await uploadWheels(client);
  await call('install_pandas()');
  await call(`create_folder(${sizes.listed})`);
  // The first save also creates the checkpoint.
  await timeRequest(client, 'PUT', 'everyday.ipynb', notebook('first'));
  for (let round = 0; round < sizes.rounds; round += 1) {
    for (let k = 0; k < requestsPerRound; k += 1) {
      const version = `version ${round}.${k}`;
      const save = await timeRequest(client, 'PUT', 'everyday.ipynb', notebook(version));
      const open = await timeRequest(client, 'GET', 'everyday.ipynb?type=notebook&content=1&hash=1');
      assert.ok(open.body.includes(version), 'the notebook is stale');
      record({ save: save.ms, open: open.ms });
    }
    for (const job of [`create_repository(${sizes.tracked})`, 'status()', 'remove_repository()', 'use_packages()']) record(await call(job));
    record({ list: await list() });
  }
  Object.assign(samples, await timeCells(client, 'everyday.ipynb', sizes.rounds));
  if (idleMs !== undefined) {
    await call(`create_repository(${sizes.tracked})`);
    await delay(idleMs);
    record({ idleStatus: (await call('status()'))['status'] ?? Number.NaN, idleList: await list() });
  }
  return samples;
}

/** Starts a kernel with jobs.py. The result evaluates a call of one of its functions, and resolves to the milliseconds by job. */
export async function loadJobs(client: JupyterClient): Promise<(expression: string) => Promise<Partial<Record<string, number>>>> {
  // Without a path, the kernel would work on the container's own disk.
  const { id: kernel } = JSON.parse(String(await client.request('POST', '/api/kernels', { path: '' }))) as { id: string };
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

/** Each version has a new signature, as after an edit. */
export function notebook(version: string): object {
  const cells = Array.from({ length: 20 }, (_, k) => ({
    id: `cell-${k}`,
    cell_type: 'code',
    source: `# ${version}\n${'total = sum(range(100))\n'.repeat(10)}`,
    metadata: {},
    outputs: [],
    execution_count: null,
  }));
  return { type: 'notebook', content: { cells, metadata: {}, nbformat: 4, nbformat_minor: 5 } };
}

async function uploadWheels(client: JupyterClient): Promise<void> {
  const own = await fetchWheels(cacheDirectory(), [join(import.meta.dirname, 'requirements.txt')]);
  const image = await fetchWheels(cacheDirectory(), baseLocks('full'));
  for (const wheel of globSync([join(own, '*.whl'), join(image, 'pandas-*.whl')]))
    await timeRequest(client, 'PUT', basename(wheel), { type: 'file', format: 'base64', content: readFileSync(wheel, 'base64') });
}
