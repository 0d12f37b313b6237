/** How soon a stored incident opens, and how far the live timeline reaches, on a simulated cluster. It needs the built page. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { deflated } from '#inspector/deflated.ts';
import { createFeed, type Feed } from '#inspector/feed.ts';
import { frameOf } from '#inspector/feed-state.ts';
import { isQuiet } from '../src/inspector/health.ts';
import { openBrowser, Visitor } from '../test/browser/visitor.ts';
import { RecordedSite } from '../test/model/sim/recorded-site.ts';
import { median } from './median.ts';
import { roundsOr } from './rounds.ts';
import type { Row } from './run.ts';

const rounds = roundsOr(5);
const hourMs = 3_600_000;
const quietHours = Number(process.env['REGENT_BENCH_HOURS'] ?? 25);

export default async function measure(): Promise<readonly Row[]> {
  return [await timeOpening(), ...(await measureTimeline())];
}

/** From the request of the URL, with an empty browser cache and a recording that the daemon has not read yet, until the waterfall shows. */
async function timeOpening(): Promise<Row> {
  await using site = await RecordedSite.start(1);
  for (let round = 0; round < rounds; round += 1) {
    await site.pass(10_000);
    site.strike('kill-leader');
    await site.settle();
  }
  const url = await site.serve();
  await using browser = await openBrowser();
  const times: number[] = [];
  for (const { id } of await site.daemon.library.list()) {
    await using visitor = await Visitor.open(browser, `${url}&recording=${id}`, {}, (page) =>
      page.addInitScript(`new MutationObserver(() => {
        if (document.querySelector('.waterfall') !== null) window.shownMs ??= performance.now();
      }).observe(document, { subtree: true, childList: true })`),
    );
    await visitor.page.locator('.waterfall').waitFor();
    times.push(Math.round(Number(await visitor.page.evaluate('window.shownMs'))));
  }
  const ms = median(times);
  return { what: 'A stored incident opens', measured: `${ms} ms, max ${Math.max(...times)} ms`, figure: ['incidents.open', ms / 1_000] };
}

/** Replays a quiet cluster's events into a second feed, whose cost can be measured in isolation. */
async function measureTimeline(): Promise<readonly Row[]> {
  await using site = await RecordedSite.start(1);
  const { feed: source } = site.daemon.inspector;
  const from = { frame: frameOf(source.state), startedMs: site.now() };
  const common = { clock: { now: site.now, after: () => () => {} }, run: '', title: '', source: '', pack: deflated, from };
  let feed: Feed | null = createFeed({ ...common, routine: source.routine, isQuiet });
  let busyMs = 0;
  const stop = source.read(
    (event) => {
      const startedMs = performance.now();
      feed?.replay(event);
      busyMs += performance.now() - startedMs;
    },
    () => {},
  );
  for (let minute = 0; minute < quietHours * 60; minute += 1) await site.world.run(60_000);
  stop();
  const hours = (site.now() - (feed.frameAt(feed.oldestSeq())?.atMs ?? NaN)) / hourMs;
  const heldBytes = await usedBytes();
  feed = null;
  const kb = (heldBytes - (await usedBytes())) / 1_000;
  return [
    { what: 'A quiet timeline reaches back', measured: `${hours.toFixed(1)} h`, ratio: hours / Math.min(24, quietHours - 1), atLeast: 1 },
    { what: 'Its memory', measured: `${kb.toFixed(0)} kB` },
    { what: 'Its CPU time', measured: `${busyMs.toFixed(0)} ms` },
  ];
}

async function usedBytes(): Promise<number> {
  setFlagsFromString('--expose-gc');
  // Buffers are freed after the collection that finds them unused.
  for (let pass = 0; pass < 3; pass += 1) await (runInNewContext('gc') as (options: object) => Promise<void>)({ execution: 'async' });
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
