import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { parseHostsTable, renderHostsTable } from '../../../../src/domain/containers/hosts-table.ts';
import { nameAt } from '../../../../src/domain/containers/naming.ts';
import { law } from '../../../support/laws.ts';

const clusters = fc.constantFrom('regent', 'regent-2', 'a');
const addresses = fc.integer({ min: 1, max: 254 }).map((last) => `10.60.0.${last}`);
/** Name tables with addresses. Some hostnames have no container, and some containers have no address. */
const tables = fc.uniqueArray(addresses, { minLength: 9, maxLength: 9 }).chain((all) =>
  fc.array(fc.constantFrom('holder', 'holder', 'holder', 'no holder', 'no address'), { minLength: 3, maxLength: 9 }).map((kinds) => ({
    names: kinds.map((kind, k) => (kind === 'no holder' ? null : `c${k}`)),
    addresses: Object.fromEntries(kinds.flatMap((kind, k) => (kind === 'holder' ? [[`c${k}`, all[k] ?? '']] : []))),
  })),
);

describe('the hosts table', () => {
  law(
    'lists exactly the containers that have a hostname and an address, in order, and is deterministic',
    fc.property(clusters, tables, (cluster, { names, addresses: known }) => {
      const text = renderHostsTable(cluster, names, known);
      const expected = names.flatMap((holder, k): [string, string][] =>
        holder !== null && known[holder] !== undefined ? [[nameAt(cluster, k), known[holder]]] : [],
      );
      assert.deepEqual([...parseHostsTable(text, cluster)], expected);
      assert.equal(renderHostsTable(cluster, names, known), text);
      assert.ok(!/undefined|null/.test(text), text);
    }),
  );

  law(
    'has the standard format: one address and its names per line, localhost first',
    fc.property(clusters, tables, (cluster, { names, addresses: known }) => {
      const lines = renderHostsTable(cluster, names, known).split('\n');
      assert.equal(lines.at(-1), '', 'the text ends with a newline');
      assert.equal(lines[0], '127.0.0.1 localhost');
      for (const line of lines.slice(0, -1)) assert.match(line, /^(#.*|\S+( \S+)+)$/);
    }),
  );

  law(
    'of one cluster is not parsed as that of another whose name has the same prefix',
    fc.property(tables, ({ names, addresses: known }) => {
      assert.equal(parseHostsTable(renderHostsTable('regent-2', names, known), 'regent').size, 0);
      assert.equal(parseHostsTable(renderHostsTable('regent', names, known), 'regent-2').size, 0);
    }),
  );

  const foreign = fc.constantFrom(
    '# a comment',
    '',
    '   ',
    '10.9.9.9 db.example',
    '10.9.9.8 regent',
    '10.9.9.7 regent-s0-g1-i1',
    '10.9.9.6 regent-2-0',
    '10.9.9.5 xregent-0',
    '# 10.9.9.4 regent-0',
    '10.9.9.3 #regent-0',
  );
  law(
    'is parsed the same with unrelated lines anywhere and with any white space',
    fc.property(
      tables,
      fc.array(fc.tuple(fc.nat(), foreign)),
      fc.constantFrom(' ', '\t', '  \t '),
      ({ names, addresses: known }, lines, space) => {
        const text = renderHostsTable('regent', names, known);
        const mixed = text.split('\n').map((line) => (line.startsWith('#') ? line : line.replaceAll(' ', space)));
        for (const [at, line] of lines) mixed.splice(at % (mixed.length + 1), 0, line);
        assert.deepEqual([...parseHostsTable(mixed.join('\n'), 'regent')], [...parseHostsTable(text, 'regent')]);
      },
    ),
  );

  test('resolves a duplicate hostname to its first line, as a resolver does', () => {
    assert.deepEqual(
      [...parseHostsTable('10.0.0.1 regent-0\n10.0.0.2 regent-0 regent-1\n', 'regent')],
      [
        ['regent-0', '10.0.0.1'],
        ['regent-1', '10.0.0.2'],
      ],
    );
  });
});
