/** Listing and deleting through Jupyter's contents API. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shellQuote } from '../../../../src/util/shell.ts';
import { api } from '../lifecycle/notebook-user.ts';
import { login, type GetWorld } from './context.ts';

interface Listing {
  readonly content: readonly { readonly name: string }[];
}

const stockListing = `import asyncio, json
from jupyter_client.jsonutil import json_default
from jupyter_server.services.contents.filemanager import AsyncFileContentsManager
print(json.dumps(asyncio.run(AsyncFileContentsManager(root_dir="/mnt/regent/share/notebooks").get("listed")), default=json_default))`;

export function contentsTests(world: GetWorld): void {
  const inNotebooks = (script: string): Promise<string> => login(world(), 1, `set -e; cd /shared/notebooks; ${script}`);

  test("listings and file models equal those of Jupyter's own manager, also after a change in another container", async () => {
    const sorted = ({ content }: Listing): unknown => content.toSorted((a, b) => a.name.localeCompare(b.name));
    await inNotebooks(`mkdir -p listed/{sub,closed,__pycache__}; cd listed; chmod 0 closed; mkfifo pipe
      touch a.ipynb .hidden x.pyc 'sp ace#é.csv' data.tar.gz fixed; chmod 444 fixed
      ln -s sub to-folder; ln -s fixed to-file; ln -s nowhere broken; ln -s loop loop`);
    assert.equal((await api<Listing>(world(), 'GET', 'contents/listed')).content.length, 8);
    const stock = await inNotebooks(`cd listed; echo more >> data.tar.gz; python -c ${shellQuote(stockListing)}`);
    const expected = JSON.parse(stock) as Listing;
    assert.deepEqual(sorted(await api<Listing>(world(), 'GET', 'contents/listed')), sorted(expected));
    for (const entry of expected.content)
      assert.deepEqual(await api(world(), 'GET', `contents/listed/${encodeURIComponent(entry.name)}?content=0`), entry);
    await assert.rejects(api(world(), 'GET', 'contents/listed/.hidden?content=0'), /404/);
  });

  test('deleting a file, a full folder or a link leaves no copy on the share once it is purged', async () => {
    await inNotebooks(`mkdir -p doomed/full/fixed doomed/kept; cd doomed; touch doomed-{a,fixed} full/fixed/doomed-b kept/c
      chmod 555 full/fixed doomed-fixed; ln -s kept link; ln -s nowhere broken`);
    const remove = async (path: string): Promise<number> => {
      const headers = { authorization: `token ${world().token}` };
      return (await world().outside.ask(`/api/contents/doomed/${path}`, { method: 'DELETE', headers })).status;
    };
    const paths = ['doomed-a', 'full', 'link', 'broken', 'doomed-fixed', 'absent'];
    assert.deepEqual(await Promise.all(paths.map(remove)), [204, 204, 204, 204, 403, 404]);
    assert.equal(await inNotebooks('ls doomed doomed/kept | xargs'), 'doomed: doomed-fixed kept doomed/kept: c');
    const { versions } = await api<{ versions: { id: string; path: string }[] }>(world(), 'GET', 'regent/versions?path=doomed');
    const folder = versions.find(({ path }) => path === 'doomed/full');
    await api(world(), 'POST', `regent/versions/restore?path=doomed/full&id=${folder?.id}`);
    assert.equal(await inNotebooks('ls doomed/full/fixed'), 'doomed-b');
    assert.equal(await remove('full'), 204);
    await api(world(), 'DELETE', 'regent/versions?path=doomed');
    assert.equal(await inNotebooks("find /shared/ -name python -prune -o -name 'doomed-[ab]*' -print 2>/dev/null || true"), '');
  });
}
