// @tags ci parallel
/** The copy that moves a share, and the comparison that guards the switch. Needs no cluster. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { copyShare, requireSameFiles } from '../../../src/storage/share-copy.ts';
import { command } from '../../../src/util/process.ts';

const root = mkdtempSync(join(tmpdir(), 'regent-copy-'));
const source = { folder: join(root, 'source'), wrapper: [] };
const sh = (folder: string, script: string) => command('env', [`--chdir=${folder}`, 'bash', '-ec', script]);

before(() =>
  sh(
    root,
    `mkdir -p source/folder; cd source; echo text >file; ln file hard; ln -s file link; mkfifo pipe; touch $'odd\\n\\xff'
     chown -h 1234:77 file link; chmod 4750 file; setfattr -n user.origin -v here file; setfacl -m u:4321:r file; setfacl -dm g:55:r folder
     touch -h -d '2001-02-03 04:05:06.123456789' * .`,
  ),
);
after(() => rmSync(root, { recursive: true }));

async function copy(): Promise<string> {
  const target = mkdtempSync(join(root, 'copy-'));
  await copyShare(source, target);
  return target;
}

test('a copy has the contents, owners, modes, times, links, ACLs and attributes', async () => {
  const target = await copy();
  const list = `stat -c '%N %F %u:%g %a %h %y' . *; stat -c %X pipe; cat file; getfattr -d file; getfacl -n file folder`;
  assert.equal(await sh(target, list), await sh(source.folder, list));
  await requireSameFiles(source, target);
});

const damages = {
  content: 'echo test >file; chmod 4750 file',
  owner: 'chown -h 5 link',
  mode: 'chmod 600 pipe',
  'symbolic link': 'ln -sf hard link; chown -h 1234:77 link',
  'hard link': 'cp -a file new; mv new hard',
  ACL: 'setfacl -k folder',
  attribute: 'setfattr -n user.origin -v else file',
  'missing file': 'rm odd*',
  'extra file': 'touch extra',
};
for (const [what, script] of Object.entries(damages))
  test(`the comparison finds a difference: ${what}`, async () => {
    const target = await copy();
    await sh(target, `${script}; touch -h -d '2001-02-03 04:05:06.123456789' * .`);
    await assert.rejects(requireSameFiles(source, target), /the copy differs in "/);
  });

test('the comparison finds a time that differs by a nanosecond', async () => {
  const target = await copy();
  await sh(target, "touch -d '2001-02-03 04:05:06.123456788' pipe");
  await assert.rejects(requireSameFiles(source, target), /the copy differs in "pipe"/);
});

test('a source that cannot be read is an error, and not an empty share', async () => {
  await assert.rejects(copyShare({ ...source, wrapper: ['false'] }, mkdtempSync(join(root, 'copy-'))), /exited with 1/);
});
