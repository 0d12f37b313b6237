/** JupyterLab in Chromium, over a connection that loses messages. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { countThrough } from '../../../browser/counting.ts';
import { openBrowser } from '../../../browser/visitor.ts';
import { until } from '../../../support/deadline.ts';
import { skipUnless } from '../../../support/prerequisites.ts';
import { token, type Fleet } from './fleet.ts';
import { LossyProxy } from './lossy-proxy.ts';

export function pageCases(current: () => Fleet): void {
  const skip = skipUnless(existsSync('/usr/bin/chromium'), 'Chromium is missing');

  test('a page gets every output once, and each of its inputs counts once, although messages in flight are lost', { skip }, async (t) => {
    const fleet = current();
    const proxy = await LossyProxy.to(fleet.leader.address);
    t.after(() => proxy.close());
    const browser = await openBrowser();
    t.after(() => browser.close());
    const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
    await countThrough(page, `http://localhost:${proxy.port}/lab?token=${token}`, 'count', [
      { name: 'lost output', inject: () => proxy.lose('toBrowser', 4_000) },
      { name: 'lost acknowledgements', inject: () => proxy.lose('toServer', 1) },
    ]);

    const { name } = await fleet.api<{ name: string }>('POST', 'terminals');
    await page.evaluate(`
      var shown = '';
      var terminal = new WebSocket('ws://' + location.host + '/terminals/websocket/${name}');
      terminal.onmessage = ({ data }) => (shown += JSON.parse(data)[1]);
      terminal.onclose = () => (shown += 'closed');`);
    await page.waitForFunction(`shown.includes('$ ')`);
    const file = join(fleet.share, 'notebooks/typed');
    const type = (word: string): Promise<unknown> =>
      page.evaluate(`terminal.send(JSON.stringify(['stdin', 'echo ${word} | tr a-z A-Z | tee -a typed\\r']))`);
    await proxy.lose('toBrowser', 1, async () => {
      await type('unconfirmed');
      await until('the shell has run it', () => existsSync(file) && readFileSync(file, 'utf8') !== '');
    });
    await page.waitForFunction(`shown.includes('UNCONFIRMED')`);
    await proxy.lose('toServer', 50, () => type('resent'));
    await page.waitForFunction(`shown.includes('RESENT')`);
    proxy.target = null;
    await fleet.move(fleet.follower, 'kill');
    await type('queued');
    proxy.target = fleet.leader.address;
    await page.waitForFunction(`shown.includes('QUEUED')`);
    assert.equal(readFileSync(file, 'utf8'), 'UNCONFIRMED\nRESENT\nQUEUED\n');
    assert.deepEqual(String(await page.evaluate('shown')).match(/UNCONFIRMED|RESENT|QUEUED|closed/g), ['UNCONFIRMED', 'RESENT', 'QUEUED']);
    // This socket closes before the server has attached it to the terminal.
    await page.evaluate(`
      var brief = new WebSocket(terminal.url);
      brief.onopen = () => (brief.send(JSON.stringify(['stdin', 'echo parting | tr a-z A-Z\\r'])), brief.close());`);
    await page.waitForFunction(`shown.includes('PARTING') && brief.readyState === WebSocket.CLOSED`);
    await fleet.api('DELETE', `terminals/${name}`);
    await page.waitForFunction(`shown.endsWith('closed')`);
  });
}
