/** The Nodes view names each variable in the terms of the node's role. The rows come from the labs themselves. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { notationOf, variablesOf } from '../../../../src/inspector/web/lab-cards.ts';
import { beginPlay, frameAt, next } from '../../../../src/labs/engine/player.ts';
import { protocols } from '../../../../src/labs/labs.ts';

function cardsAfter(name: string, steps: number) {
  let player = beginPlay(protocols.flatMap(({ scenarios }) => scenarios).find((one) => one.name === name) ?? assert.fail(name));
  for (let k = 0; k < steps; k += 1) player = next(player);
  const { nodes } = frameAt(player);
  const cards = Object.fromEntries(nodes.map((row) => [row['node'] ?? '', Object.fromEntries(variablesOf(row, nodes.length))]));
  return { cards, notation: notationOf(nodes) };
}

test("a Raft candidate's votes are counted, and a leader is not shown without votes", () => {
  const { cards, notation } = cardsAfter('election', 1);
  assert.deepEqual(cards['C'], { term: '1', 'voted for': 'C', 'votes received': 'C (1 of 3)', log: '–', 'commit index': '0' });
  assert.match(notation, /0@0 an empty log/);
  assert.equal(cardsAfter('election', 3).cards['C']?.['votes received'], 'a majority');
});

test('each role of Paxos has its own variables, and each slot its own line', () => {
  const { cards, notation } = cardsAfter('bribes', 5);
  assert.deepEqual(
    ['client 1', 'proposer 1', 'acceptor 1', 'learner 1'].map((node) => cards[node]),
    [
      { wants: '"client 1 wins"' },
      { ballot: '10', value: 'client 1 wins', 'promised by': '1, 2' },
      { promised: '11', accepted: '–' },
      { value: '–' },
    ],
  );
  assert.match(notation, /ballot/);
  assert.deepEqual(cardsAfter('multi-paxos', 6).cards['proposer 1'], { ballot: '20', 'chosen slots': '1: a\n2: b' });
});
