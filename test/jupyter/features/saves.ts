/** The cases of notebook.test.ts about saving: every write through Jupyter leaves the old or the new content. */
import assert from 'node:assert/strict';
import { existsSync, lstatSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { until } from '../../support/deadline.ts';

interface Server {
  readonly share: string;
  /** Rejects with the status and the body of an error response. */
  readonly api: <T>(method: string, path: string, body?: object) => Promise<T>;
  /** Runs a command as root in the container. */
  readonly inside: (command: string) => string;
  /** Kills the container and serves from a new one. */
  readonly failOver: () => Promise<void>;
}

export function saveCases({ share, api, inside, failOver }: Server): void {
  const folder = join(share, 'notebooks/saves');
  const staging = join(share, '.jupyter/staging');
  const url = (name: string): string => `/api/contents/saves/${name}`;
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
  const save = (name: string, content: string, chunk?: number): Promise<unknown> =>
    api('PUT', url(name), { type: 'file', format: 'text', content, chunk });
  const asUser = (script: string): string =>
    inside(`chpst -u regent:regent sh -ec 'mkdir -p /shared/notebooks/saves; cd /shared/notebooks/saves; ${script}'`);
  // A save onto another file system leaves a record of that folder, until the next server has swept it.
  const isRecord = (name: string): boolean => /^(upload|chunks|replaced|\.~save-\w+-folder)-/.test(name);
  const stagedSaves = (): string[] => (existsSync(staging) ? readdirSync(staging).filter((name) => !isRecord(name)) : []);

  const writers: Record<string, { readonly file: RegExp; readonly write: (text: string) => Promise<unknown> }> = {
    'a text file': { file: /saves\/a\.py$/, write: (text) => save('a.py', text) },
    'a notebook': {
      file: /saves\/a\.ipynb$/,
      write: (text) =>
        api('PUT', url('a.ipynb'), { type: 'notebook', content: { cells: [], metadata: { text }, nbformat: 4, nbformat_minor: 5 } }),
    },
    'an upload': { file: /saves\/a\.bin$/, write: (text) => save('a.bin', '.', 1).then(() => save('a.bin', text, -1)) },
    'a restored checkpoint': {
      file: /saves\/c\.py$/,
      write: (text) => {
        asUser(`mkdir -p .ipynb_checkpoints; touch c.py; echo ${text} > .ipynb_checkpoints/c-checkpoint.py`);
        return api('POST', url('c.py/checkpoints/checkpoint'));
      },
    },
    "JupyterLab's settings": {
      file: /themes\.jupyterlab-settings$/,
      write: (theme) => api('PUT', '/lab/api/settings/@jupyterlab/apputils-extension:themes', { raw: JSON.stringify({ theme }) }),
    },
    'a workspace': {
      file: /mine.*\.jupyterlab-workspace$/,
      write: (text) => api('PUT', '/lab/api/workspaces/mine', { data: { text }, metadata: { id: 'mine' } }),
    },
  };
  for (const [what, { file, write }] of Object.entries(writers)) {
    test(`saving ${what} leaves the old content intact for a reader`, async () => {
      asUser('true');
      await write('earlier');
      const path = join(share, readdirSync(share, { recursive: true, encoding: 'utf8' }).find((name) => file.test(name)) ?? 'missing');
      await using reader = await open(path);
      await write('later');
      assert.match(await reader.readFile('utf8'), /earlier/);
      assert.match(readFileSync(path, 'utf8'), /later/);
      assert.deepEqual(stagedSaves(), []);
    });
  }

  test('saving keeps modes and symbolic links, also to another file system', async () => {
    asUser('touch run.sh /tmp/far; chmod 750 run.sh; ln -s run.sh near; ln -s near chain; ln -s /tmp/far far');
    for (const link of ['chain', 'far']) {
      await save(link, 'saved');
      await api('POST', url(`${link}/checkpoints`));
      await save(link, 'up', 1);
      await save(link, 'loaded', -1);
      assert.equal(asUser(`cat ${link}`), 'uploaded');
      await api('POST', url(`${link}/checkpoints/checkpoint`));
      assert.equal(asUser(`cat ${link}`), 'saved');
      assert.ok(lstatSync(join(folder, link)).isSymbolicLink());
    }
    assert.deepEqual([read('run.sh'), statSync(join(folder, 'run.sh')).mode & 0o777], ['saved', 0o750]);
  });

  test('saving refuses a read-only file, and accepts a writable file in a read-only folder and the longest name', async () => {
    asUser('printf kept > locked; chmod 444 locked; mkdir closed; touch closed/open; chmod 555 closed');
    for (const chunk of [undefined, 1]) {
      await assert.rejects(save('locked', 'lost', chunk), /: 403 /);
      await assert.rejects(save('closed/new', 'lost', chunk), /: 403 /);
    }
    assert.equal(read('locked'), 'kept');
    for (const name of ['closed/open', 'n'.repeat(255)]) {
      await save(name, 'first');
      await save(name, 'second');
      assert.equal(read(name), 'second');
    }
    assert.deepEqual(stagedSaves(), []);
  });

  test('saving a copy of a folder is all or nothing', async () => {
    asUser('mkdir tree; printf leaf > tree/leaf; touch tree/secret; chmod 0 tree/secret');
    const copy = (from: string): Promise<unknown> => api('POST', '/api/contents/saves', { copy_from: `saves/${from}` });
    await assert.rejects(copy('tree'), /: 400 /);
    assert.deepEqual([existsSync(join(folder, 'tree-Copy1')), stagedSaves()], [false, []]);
    asUser('chmod 600 tree/secret');
    await copy('tree');
    await copy('tree/leaf');
    assert.deepEqual([read('tree-Copy1/leaf'), read('leaf')], ['leaf', 'leaf']);
  });

  test('saving while the container is killed leaves a complete file and no temporary one, and an upload continues', async () => {
    await save('upload', 'old');
    await save('upload', 'begun, ', 1);
    await save('large', 'old');
    const names = readdirSync(folder);
    const content = 'new '.repeat(8 << 20);
    const saving = save('large', content).catch(() => null);
    const isWriting = (): boolean => stagedSaves().length > 0 || statSync(join(folder, 'large')).size !== 3;
    while (!isWriting()) if ((await Promise.race([saving, setImmediate()])) === null) assert.fail('the save failed before the kill');
    await failOver();

    assert.ok(['old', content].includes(read('large')), `the file has ${read('large').length} bytes`);
    assert.deepEqual(readdirSync(folder), names);
    await until('the staged file is removed', () => stagedSaves().length === 0);
    assert.equal(read('upload'), 'old');
    await save('upload', 'finished', -1);
    assert.equal(read('upload'), 'begun, finished');
    await until('only the records of uploads remain', () => readdirSync(staging).every((name) => name.endsWith('.json')));
  });
}
