import assert from 'node:assert/strict';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { constraintsOf, readRequirements } from '../../../../src/host/image/requirements-file.ts';

/** Reads the first file. The folder appears as `DIR`. */
function read(files: Readonly<Record<string, string | Buffer>>): string {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-requirements-'));
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder.path, name)), { recursive: true });
    writeFileSync(join(folder.path, name), content);
  }
  return readRequirements(join(folder.path, Object.keys(files)[0] ?? ''), '--requirements').replaceAll(folder.path, 'DIR');
}

test('a file that names no other is kept as it is, as earlier releases saved it', () => {
  const text =
    '\uFEFF# mine\r\nsix[a]>=1 ; python_version >= "3.13" # why\r\n\r\nroman==4.2 \\\r\n  --hash=sha256:00\r\n' +
    '--extra-index-url https://example.org/index\r\nx @ https://example.org/x-1-py3-none-any.whl#sha256=00 ; os_name == "posix"';
  assert.equal(read({ 'r.txt': text }), text);
});

test('includes are resolved against the file that names them, in every spelling', () => {
  for (const line of ['-r sub/a b.txt', '-r "sub/a b.txt" # base', '-rsub/a b.txt', '--requirement=sub/a b.txt', ' -r \\\nsub/a b.txt'])
    assert.equal(read({ 'r.txt': `${line}\nlast`, 'sub/a b.txt': '-r c.txt\n# note \\\ntwo', 'sub/c.txt': 'one' }), 'one\ntwo\nlast\n');
});

test('constraints stay constraints, also when the result is read again, as after a restore', () => {
  const text = read({ 'r.txt': 'six\n-c c.txt\n', 'c.txt': 'six<2\nunused==1\n-r more.txt\n', 'more.txt': 'roman' });
  assert.equal(constraintsOf(text), 'six<2\nunused==1\n');
  assert.equal(text.replace(/^#.*\n/gm, ''), 'six\nroman\n');
  assert.equal(read({ 'r.txt': text }), text);
});

test('UTF-16 is decoded by its byte order mark, and refused without one', () => {
  const inBothOrders = (text: string): Buffer[] => [Buffer.from(text, 'utf16le'), Buffer.from(text, 'utf16le').swap16()];
  for (const bytes of inBothOrders('six\r\n')) assert.throws(() => read({ 'r.txt': bytes }), /r\.txt .*UTF-16 with a byte order mark/);
  for (const bytes of inBothOrders('\uFEFFsix\r\n')) {
    assert.equal(read({ 'r.txt': bytes }), 'six\r\n');
    assert.equal(read({ 'r.txt': '\uFEFF-r base.txt\r\n', 'base.txt': bytes }), 'six\n');
  }
});

test('relative wheels and folders of wheels become absolute', () => {
  const files = { 'r.txt': '-f w\n./w/a-1-py3-none-any.whl[x] ; os_name == "posix"', 'w/a-1-py3-none-any.whl': '' };
  assert.equal(read(files), '--find-links file://DIR/w\nDIR/w/a-1-py3-none-any.whl[x] ; os_name == "posix" # e3b0c44298fc1c14\n');
  assert.notEqual(read({ ...files, 'w/a-1-py3-none-any.whl': 'rebuilt' }), read(files));
  assert.equal(read({ ...files, 'r.txt': '--pre -f w --no-index' }), '--pre\n--find-links file://DIR/w\n--no-index\n');
});

test('a missing include, a cycle, a source build and a binary file are refused by name', () => {
  assert.throws(() => read({ 'r.txt': '-r gone.txt' }), /"-r gone.txt" in .*r\.txt: .*gone\.txt cannot be read/);
  assert.throws(() => read({ 'r.txt': '-r b.txt', 'b.txt': '-c ./r.txt' }), /r\.txt includes itself/);
  for (const line of ['-e .', '.', '.[dev]', './src', 'a-1.tar.gz', 'a @ git+https://example.org/a.git@main'])
    assert.throws(() => read({ 'r.txt': line }), /needs a source build/, line);
  assert.throws(() => read({ 'r.txt': 'PK\x03\x04\0\0' }), /not a text file/);
  assert.throws(() => readRequirements('/dev/zero', '--requirements'), /exceeds the limit/);
});

test('a line that is no requirement is refused with the name of its file', () => {
  const conda = 'name: lab\ndependencies:\n  - numpy=2.1\n';
  assert.throws(() => read({ 'environment.yml': conda }), { message: /"name: lab" in .*environment\.yml is not/, next: /conda/ });
  for (const line of ['dependencies:', '[project]', 'requires-python = ">=3.13"', 'numpy pandas', 'numpy=2.1=py313_0', '{'])
    assert.throws(() => read({ 'r.txt': '-r b.txt', 'b.txt': line }), /in .*b\.txt is not a pip requirement/, line);
  const valid = [
    'a.b_c-d',
    'a [x, y] ~= 1.0',
    'a (>=1)',
    'a!=1',
    'a===1',
    'a<2',
    'a;os_name=="posix"',
    'a --hash=sha256:00',
    'a${PIN}',
    '${A}',
  ];
  for (const line of valid) assert.equal(read({ 'r.txt': line }), line);
});

test('the size and the number of includes are limited, in all files together', () => {
  const comments = `#${'-'.repeat(2 * 1024 ** 2)}\n`;
  assert.throws(() => read({ 'r.txt': `${comments}${comments}six` }), /r\.txt exceeds the limit of 4 MiB/);
  assert.throws(() => read({ 'r.txt': '-r b.txt\n-r b.txt', 'b.txt': comments }), /r\.txt exceeds the limit of 4 MiB/);
  const nested = (depth: number, times: number): Record<string, string> =>
    Object.fromEntries(Array.from({ length: depth + 1 }, (_, k) => [`r${k}`, k === depth ? 'six' : `-r r${k + 1}\n`.repeat(times)]));
  assert.equal(read(nested(256, 1)), 'six\n');
  for (const files of [nested(257, 1), nested(12, 2)]) assert.throws(() => read(files), /r0 exceeds the limit of 256 includes/);
});
