// @tags ci
/** Earlier versions through JupyterLab, the checkpoint API and the command, in a real container and a network of its own. */
import assert from 'node:assert/strict';
import { readdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { after, before, describe, test } from 'node:test';
import { finishShareRestore, restoreShare } from '../../../src/adapters/backup/restore-share.ts';
import { versions } from '../../../src/cli/commands/versions.ts';
import { createOutput } from '../../../src/util/output.ts';
import { until } from '../../support/deadline.ts';
import { archiveOf, newFolder } from '../../contract/backup/fixtures.ts';
import { isInNamespace, rerunInNamespace } from '../../contract/namespace.ts';
import { noNode, NodeRoot } from '../../contract/ports/real-node.ts';
import { pageCases } from './versions/page.ts';
import { baseUrl, contents, save, startServer, type Server } from './versions/server.ts';

function cases(): void {
  const root = new NodeRoot();
  let server: Server;
  before(async () => void (server = await startServer(root, newFolder())));
  after(() => server.kill().then(() => root.remove()));

  async function regent(args: readonly string[], options = {}): Promise<string> {
    let printed = '';
    const output = createOutput({ json: 'json' in options, quiet: true, redraw: false }, { write: (text) => (printed += text) });
    await versions(options, output, args, async () => server.login);
    return printed;
  }

  pageCases(() => server);

  test('the command lists, compares, restores and purges a file of any name', async () => {
    const name = ` it's $(a) 100%s+é&id=1\t.txt`;
    await save(name, 'one\n', 'two\n', 'three\n');
    const [two = '', one = ''] = (await regent([`/shared/notebooks/${name}`])).match(/^\d+/gm) ?? [];
    assert.match(await regent(['diff', name]), /\n-two\n\+three\n$/);
    assert.match(await regent(['diff', name, one], { against: two }), /\n-one\n\+two\n$/);
    await assert.rejects(regent(['diff', name, '5']), { code: 'REGENT_USAGE', message: `"${name}" has no version "5"` });
    await assert.rejects(regent(['restore', name]), /needs the id/);
    await regent(['restore', name, one]);
    await contents('DELETE', name);
    assert.match(await regent([]), /deleted .* it's/);
    await regent(['restore', name]);
    await save('reused.txt', 'old');
    await contents('DELETE', 'reused.txt');
    await save('reused.txt', 'new');
    await assert.rejects(regent(['restore', 'reused.txt']), /already exists|needs the id/);
    assert.equal(server.read('reused.txt'), 'new');
    await assert.rejects(regent(['purge', name]), { code: 'REGENT_CANCELLED' });
    await regent(['purge', name], { yes: true });
    assert.deepEqual(JSON.parse(await regent(['list', name], { json: true })), { path: name, enabled: true, versions: [] });
    assert.equal(server.read(name), 'one\n');
  });

  test('the command compares with the newest version that differs, and names the copy of a file that is too large', async () => {
    await save('grown.csv', 'a,b\n', 'a,c\n');
    await contents('POST', 'grown.csv/checkpoints');
    const { id, diff } = JSON.parse(await regent(['diff', 'grown.csv'], { json: true })) as { id: string; diff: string };
    assert.match(diff, /\n-a,b\n\+a,c$/);
    truncateSync(join(server.share, 'notebooks/grown.csv'), 110e6);
    assert.partialDeepStrictEqual(JSON.parse(await regent(['restore', 'grown.csv', id], { json: true })), {
      replacedCopy: 'grown-before-restore.csv',
    });
    const copy = join(server.share, 'notebooks/grown-before-restore.csv');
    assert.deepEqual([server.read('grown.csv'), statSync(copy).size], ['a,b\n', 110e6]);
    rmSync(copy);
  });

  test('the command refuses wrong arguments, and the routes need a login', async () => {
    for (const args of [['purge'], ['purge', ''], ['undo', 'a'], ['/etc/passwd'], ['a/../..'], ['list', 'a', '1'], ['.hidden']])
      await assert.rejects(regent(args, { yes: true }), { code: 'REGENT_USAGE' });
    await assert.rejects(regent(['purge', 'typo'], { yes: true }), /does not exist and has no versions/);
    await assert.rejects(regent(['diff', 'a'], { to: 'b' }), /--to applies only to restore/);
    for (const [method, route] of [
      ['GET', ''],
      ['DELETE', ''],
      ['GET', '/diff'],
      ['POST', '/restore'],
    ] as const) {
      const headers = { cookie: '_xsrf=a', 'x-xsrftoken': 'a', connection: 'close' };
      assert.equal((await fetch(`${baseUrl}api/regent/versions${route}?path=&id=1`, { method, headers })).status, 403);
    }
  });

  test('versions and deleted folders survive a killed container and a backup', async () => {
    await contents('PUT', 'gone', { type: 'directory' });
    await save('gone/a', 'deleted');
    await contents('DELETE', 'gone');
    await save('kept', 'stored', 'linked');
    await until('the link is stored', () => readdirSync(join(server.share, '.jupyter/versions/incoming')).length === 0, 60_000, 100);
    await save('kept', 'current');
    await save('removed', 'saved last');
    await server.kill();
    rmSync(join(server.share, 'notebooks/removed'));
    const [archive, share] = [archiveOf(server.share), newFolder()];
    await restoreShare(share, 'abc', () => Readable.from([archive]));
    await finishShareRestore(share);
    server = await startServer(root, share);

    const restored = [];
    for (const { id } of await contents<{ id: string }[]>('GET', 'kept/checkpoints')) {
      await contents('POST', `kept/checkpoints/${id}`);
      restored.push(server.read('kept'));
    }
    await regent(['restore', 'gone/'], { to: 'back' });
    await regent(['restore', 'removed']);
    assert.deepEqual([...restored, server.read('back/a'), server.read('removed')], ['stored', 'linked', 'deleted', 'saved last']);
  });

  test('the command reports a stopped Jupyter', async () => {
    server.container.inside('sv -w 60 force-stop jupyter || true');
    await assert.rejects(regent([]), { code: 'REGENT_VERSIONS_FAILED', message: /did not answer/ });
  });
}

if (isInNamespace) describe('versions', cases);
else test('earlier versions in a real container', { skip: noNode, timeout: 900_000 }, (t) => rerunInNamespace(t, import.meta.filename));
