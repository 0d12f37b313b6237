/** Everyday jobs on three test hosts, and the idle cost of their storage, against the baseline of `release`. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import type { Sample, Workload } from './compare.ts';
import type { Deployed } from './deployed.ts';
import { loadJobs, notebook, sizes, slowdown, timeListing, timeRequest } from './everyday/jobs.ts';
import { measureStorage } from './everyday/storage-meter.ts';
import { median } from './median.ts';
import { prepareBaseline } from './release/baseline.ts';
import { compareServers } from './release/servers.ts';
import { roundsOr } from './rounds.ts';
import type { Row } from './run.ts';

const rounds = roundsOr(3);
const listedFiles = 1_000;
const writtenMb = 20;
const savesPerRound = 5;
/** Release 0.8.0 caches names for a second. */
const pauseMs = 1_000;
const idleMs = 10_000;

/** No job profits from what the previous one has cached. */
const afterPause = <T>(job: () => Promise<T>): Promise<T> => delay(pauseMs).then(job);

const jobs: Workload<Deployed> = {
  subjects: {
    status: { what: `\`git status\`, ${sizes.tracked} files` },
    commitOne: { what: 'Commit one of them' },
    commit: { what: '`git add` and `commit` of all' },
    unpack: { what: 'Unpack them' },
    save: { what: 'Save a notebook' },
    open: { what: 'Open it' },
    list: { what: `List ${listedFiles} files in Jupyter` },
    pieces: { what: `Write ${writtenMb} MB in pieces of 8 kB` },
  },
  rounds,
  async prepare({ cluster }, cleanup) {
    const client = cleanup.use(await cluster.client({ slowdown }));
    const call = await loadJobs(client, cleanup);
    await call(`create_folder(${listedFiles})`);
    await timeRequest(client, 'PUT', 'everyday.ipynb', notebook('first'));
    let round = 0;

    async function saveAndOpen(): Promise<Sample> {
      const [saves, opens]: [number[], number[]] = [[], []];
      for (let k = 0; k < savesPerRound; k += 1) {
        const version = `version ${round}.${k}`;
        saves.push((await afterPause(() => timeRequest(client, 'PUT', 'everyday.ipynb', notebook(version)))).ms);
        const { ms, body } = await afterPause(() => timeRequest(client, 'GET', 'everyday.ipynb?type=notebook&content=1&hash=1'));
        assert.ok(body.includes(version), 'the notebook is stale');
        opens.push(ms);
      }
      return { save: median(saves), open: median(opens) };
    }

    return async () => {
      round += 1;
      const sample = { ...(await saveAndOpen()), list: await afterPause(() => timeListing(client, listedFiles)) };
      for (const job of [`unpack(${sizes.tracked})`, 'commit_all()', 'status()', 'commit_one()', `write_in_pieces(${writtenMb})`])
        Object.assign(sample, await afterPause(() => call(job)));
      await call(`os.rename("repository", "repository-${round}") or {}`);
      process.stderr.write(`  ${JSON.stringify(sample, (_, value: unknown) => (typeof value === 'number' ? Math.round(value) : value))}\n`);
      return sample;
    };
  },
};

/** It follows the jobs, so the caches are filled. */
const idle: Workload<Deployed> = {
  subjects: {
    cpu: { what: "The idle storage's CPU time, per host", unit: 'ms/min' },
    memory: { what: 'Its memory, per host', unit: 'MiB' },
  },
  rounds,
  async prepare({ cluster }) {
    await delay(idleMs);
    return () => measureStorage(cluster.site, idleMs);
  },
};

export default async function measure(): Promise<readonly Row[]> {
  return compareServers(await prepareBaseline(), [jobs, idle], () => undefined);
}
