/** The inspector's live actors must behave exactly like the pure playback in the terminal. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor, type AnyActorRef } from 'xstate';
import { networkMachine, type NetworkContext } from '../../../src/labs/engine/network.machine.ts';
import { play } from '../../../src/labs/engine/scenario.ts';
import { protocols } from '../../../src/labs/labs.ts';

const noTime = { setTimeout: () => 0, clearTimeout: () => undefined };
const stateOf = (snapshot: { readonly value: unknown; readonly context: unknown } | undefined): unknown => [
  snapshot?.value,
  snapshot?.context,
];

for (const { name, scenarios } of protocols) {
  for (const scenario of scenarios) {
    test(`${name} ${scenario.name}: live actors end with the same states, log and in-flight messages as the playback`, () => {
      const { frames, world } = play(scenario);
      const logged: string[] = [];
      const network = createActor(
        networkMachine(scenario.lab.nodes, name, (sentence) => logged.push(sentence)),
        { clock: noTime },
      ).start();
      const moves = frames.flatMap((frame) => frame.moves);
      for (const { move } of moves) network.send({ type: 'move', move });
      const { children, context } = network.getSnapshot();
      for (const [id, snapshot] of Object.entries(world.nodes)) {
        assert.deepEqual(stateOf((children[id] as AnyActorRef | undefined)?.getSnapshot()), stateOf(snapshot), id);
      }
      assert.deepEqual((context as NetworkContext).flying, world.flying);
      assert.deepEqual(
        logged,
        moves.flatMap(({ sentences }) => sentences),
      );
      network.stop();
    });
  }
}
