import assert from 'node:assert/strict';
import { describe } from 'node:test';
import * as fc from 'fast-check';
import {
  emptyNames,
  holderOf,
  nameAt,
  nameLeader,
  assignFreeNames,
  nameOf,
  nextNames,
  replaceHolder,
  type NameTable,
} from '../../../../src/domain/containers/naming.ts';
import { law } from '../../../support/laws.ts';

/** Full tables of 3 to 9 containers, in any order. */
const fullTables = fc.integer({ min: 3, max: 9 }).chain((size) =>
  fc.shuffledSubarray(
    Array.from({ length: size }, (_, k) => `c${k}`),
    { minLength: size, maxLength: size },
  ),
);
const fullTablesWithLeader = fullTables.chain((table) =>
  fc.record({ table: fc.constant(table as NameTable), leader: fc.constantFrom(...table) }),
);
/** Tables in which some hostnames are vacant and no container appears twice. */
const partial: fc.Arbitrary<NameTable> = fc.uniqueArray(fc.option(fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f')), {
  minLength: 3,
  maxLength: 9,
  selector: (holder) => holder ?? Symbol('none'),
});

const changes = (before: NameTable, after: NameTable): number => before.filter((holder, k) => holder !== after[k]).length;
const holders = (table: NameTable): readonly string[] => table.filter((holder) => holder !== null).toSorted();
const isBijection = (table: NameTable): boolean => new Set(holders(table)).size === holders(table).length;

function* permutations(items: readonly string[]): Generator<readonly string[]> {
  if (items.length <= 1) yield items;
  for (const first of items) for (const rest of permutations(items.filter((item) => item !== first))) yield [first, ...rest];
}

/** Finds by exhaustive search the fewest hostname changes that give every member a hostname and `leader` the first. */
function fewestChanges(before: NameTable, members: readonly string[], leader: string): number {
  let fewest = Infinity;
  for (const table of permutations(members)) if (table[0] === leader) fewest = Math.min(fewest, changes(before, table));
  return fewest;
}

describe('hostnames follow the leadership', () => {
  law(
    'when the leadership moves between two live containers, they swap hostnames and no other changes',
    fc.property(fullTablesWithLeader, ({ table, leader }) => {
      const named = nameLeader(table, leader);
      const place = table.indexOf(leader);
      assert.equal(named[0], leader);
      assert.equal(named[place], place === 0 ? leader : table[0]);
      table.forEach((holder, k) => {
        if (k !== 0 && k !== place) assert.equal(named[k], holder);
      });
    }),
  );

  law(
    'when a follower dies, its replacement takes its hostname and nothing else changes',
    fc.property(fullTablesWithLeader, fc.nat(), ({ table, leader }, pick) => {
      const settled = nameLeader(table, leader);
      const place = 1 + (pick % (table.length - 1));
      const named = nameLeader(replaceHolder(settled, String(settled[place]), 'new'), leader);
      assert.deepEqual(
        named,
        settled.map((holder, k) => (k === place ? 'new' : holder)),
      );
    }),
  );

  law(
    'when the leader dies, the new leader gets NAME-0 and the replacement gets its old hostname, in either order',
    fc.property(fullTablesWithLeader, fc.nat(), ({ table, leader }, pick) => {
      const settled = nameLeader(table, leader);
      const place = 1 + (pick % (table.length - 1));
      const successor = String(settled[place]);
      const expected = settled.map((holder, k) => (k === 0 ? successor : k === place ? 'new' : holder));
      assert.deepEqual(replaceHolder(nameLeader(settled, successor), leader, 'new'), expected, 'elected first');
      assert.deepEqual(nameLeader(replaceHolder(settled, leader, 'new'), successor), expected, 'replaced first');
    }),
  );

  law(
    'an exhaustive search finds no table with fewer changes',
    fc.property(
      fullTablesWithLeader.filter(({ table }) => table.length <= 6),
      fc.nat(),
      fc.boolean(),
      ({ table, leader }, pick, dies) => {
        const settled = nameLeader(table, leader);
        const dead = dies ? String(settled[pick % settled.length]) : null;
        const members = settled.map((holder) => (holder === dead ? 'new' : String(holder)));
        for (const next of members.filter((member) => member !== 'new')) {
          const named = nameLeader(dead === null ? settled : replaceHolder(settled, dead, 'new'), next);
          assert.deepEqual(holders(named), members.toSorted());
          assert.equal(changes(settled, named), fewestChanges(settled, members, next));
        }
      },
    ),
  );

  type Event = { readonly kind: 'elected'; readonly who: number } | { readonly kind: 'died'; readonly who: number };
  const events = fc.array(fc.record({ kind: fc.constantFrom('elected' as const, 'died' as const), who: fc.nat() }), {
    maxLength: 30,
    size: 'max',
  });

  law(
    'after any elections and deaths, hostnames and containers map one to one, and NAME-0 is the leader',
    fc.property(fc.integer({ min: 3, max: 9 }), events, (size, history: readonly Event[]) => {
      let launched = size;
      let table = assignFreeNames(
        emptyNames(size),
        Array.from({ length: size }, (_, k) => `c${k}`),
      );
      let leader = String(table[0]);
      for (const { kind, who } of history) {
        const victim = String(table[who % size]);
        if (kind === 'died') {
          const successor = victim === leader ? String(table.find((holder) => holder !== victim)) : leader;
          table = nameLeader(replaceHolder(table, victim, `c${launched}`), successor);
          leader = successor;
          launched += 1;
          assert.ok(!table.includes(victim), `${victim} is dead but still has a hostname`);
        } else {
          leader = victim;
          table = nameLeader(table, leader);
        }
        assert.equal(holders(table).length, size);
        assert.ok(isBijection(table));
        assert.equal(nameOf('regent', table, leader), 'regent-0');
      }
    }),
  );
});

describe('hostnames of a degraded cluster', () => {
  const container = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f', 'x', 'y');

  law(
    'no sequence of operations gives a container two hostnames',
    fc.property(partial, fc.array(fc.tuple(fc.nat(2), container, container), { maxLength: 20, size: 'max' }), (start, operations) => {
      let table: NameTable = start;
      for (const [operation, one, other] of operations) {
        table =
          operation === 0
            ? replaceHolder(table, one, other)
            : operation === 1
              ? nameLeader(table, one)
              : assignFreeNames(table, [one, other, one]);
        assert.ok(isBijection(table), JSON.stringify(table));
        assert.equal(table.length, start.length);
      }
    }),
  );

  law(
    'new containers take the lowest free hostnames in order, and none that is in use',
    fc.property(partial, fc.array(container), (table, newcomers) => {
      const named = assignFreeNames(table, newcomers);
      table.forEach((holder, k) => {
        if (holder !== null) assert.equal(named[k], holder);
      });
      const fresh = [...new Set(newcomers)].filter((newcomer) => !table.includes(newcomer));
      const free = table.flatMap((holder, k) => (holder === null ? [k] : []));
      assert.deepEqual(
        free.map((k) => named[k]),
        free.map((_, k) => fresh[k] ?? null),
      );
    }),
  );

  law(
    'every operation is idempotent',
    fc.property(partial, container, container, (table, one, other) => {
      for (const step of [
        (t: NameTable) => nameLeader(t, one),
        (t: NameTable) => replaceHolder(t, one, other),
        (t: NameTable) => assignFreeNames(t, [one, other]),
      ]) {
        assert.deepEqual(step(step(table)), step(table));
      }
    }),
  );

  law(
    'an unknown or missing leader changes nothing',
    fc.property(partial, (table) => {
      assert.deepEqual(nameLeader(table, 'stranger'), table);
      assert.deepEqual(nameLeader(table, null), table);
      assert.equal(nameOf('regent', table, 'stranger'), null);
    }),
  );

  law(
    'a hostname matches its index in the table',
    fc.property(partial, (table) => {
      table.forEach((holder, k) => {
        if (holder !== null) assert.equal(nameOf('regent', table, holder), nameAt('regent', k));
      });
    }),
  );
});

describe('the desired hostnames', () => {
  const idOf = (slot: number, incarnation: number): string => `c-s${slot}-g1-i${incarnation}`;
  /** A full table of 3 to 7 containers, and the present ones, each of which is its slot's first or second launch. */
  const scenarios = fc.integer({ min: 3, max: 7 }).chain((size) =>
    fc.record({
      table: fc.shuffledSubarray(
        Array.from({ length: size }, (_, slot) => idOf(slot, 1)),
        { minLength: size, maxLength: size },
      ) as fc.Arbitrary<NameTable>,
      present: fc
        .subarray(
          Array.from({ length: size }, (_, slot) => slot),
          { minLength: 1 },
        )
        .chain((slots) =>
          fc.tuple(
            ...slots.map((slot) => fc.integer({ min: 1, max: 2 }).map((incarnation) => ({ slot, taskId: idOf(slot, incarnation) }))),
          ),
        ),
      leads: fc.nat(),
    }),
  );

  law(
    'give NAME-0 to the leader and a hostname to every present container, with the fewest changes',
    fc.property(scenarios, ({ table, present, leads }) => {
      const leader = present[leads % present.length]?.taskId ?? '';
      const names = nextNames(table, present, leader);
      assert.ok(isBijection(names));
      assert.equal(names[0], leader);
      for (const { taskId } of present) assert.ok(names.includes(taskId), `${taskId} has no hostname`);
      const replaced = present.filter(({ taskId }) => !table.includes(taskId)).length;
      assert.ok(changes(table, names) <= replaced + 2, 'a replacement changes one name, a new leader two');
    }),
  );

  law(
    'are the same object if nothing changes or the leader is not present',
    fc.property(scenarios, ({ table, present, leads }) => {
      const leader = present[leads % present.length]?.taskId ?? '';
      const names = nextNames(table, present, leader);
      assert.equal(nextNames(names, present, leader), names);
      assert.equal(nextNames(table, present, null), table);
      assert.equal(nextNames(table, present, 'stranger'), table);
    }),
  );

  law(
    'have a holder for each slot, which is found by its task id',
    fc.property(scenarios, fc.nat(8), ({ table }, slot) => {
      assert.equal(holderOf(table, slot), slot < table.length ? idOf(slot, 1) : null);
    }),
  );
});
