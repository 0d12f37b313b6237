import assert from 'node:assert/strict';
import { test } from 'node:test';
import { main } from '../../../src/cli/command-line.ts';

test('an option may stand before its subcommand, even if its value is the name of one', async (t) => {
  const write = t.mock.method(process.stderr, 'write', () => true);
  for (const [line, expected] of [
    ['jobs --name list add a.ipynb --param x', /"x" is not NAME=VALUE/],
    ['jobs --quiet --name=NO! list', /--name.*NO!/],
    ['rig --name x down --bogus', /unknown option '--bogus'/],
    ['jobs --bogus list', /unknown option '--bogus'/],
  ] as const) {
    write.mock.resetCalls();
    assert.equal(await main(line.split(' ')), 2);
    assert.match(write.mock.calls.map((call) => call.arguments[0]).join(''), expected);
  }
});
