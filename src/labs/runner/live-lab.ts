/** Shows a lab in the inspector. Its nodes are live actors, driven by buttons for the scenario's next step and for every legal move. */
import { randomUUID } from 'node:crypto';
import { createActor, type AnyActorRef } from 'xstate';
import type { LabFacts, Traffic } from '../../inspector/lab-facts.ts';
import { realClock as clock } from '#inspector/real-clock.ts';
import { createDemo } from '#inspector/demo.ts';
import { createFactsTeller, type FactsTeller } from '#inspector/facts-teller.ts';
import { createFeed, type Feed } from '#inspector/feed.ts';
import type { DemoFault } from '#inspector/feed-format.ts';
import { createRedactor } from '#inspector/plain.ts';
import { createXStateSource } from '#inspector/xstate-source.ts';
import { networkMachine, type NetworkContext } from '../engine/network.machine.ts';
import { beginPlay, choices, choose, frameAt, lengthOf, next, type Player } from '../engine/player.ts';
import type { Frame, Scenario } from '../engine/scenario.ts';
import { messageRow, moveRows } from './traffic.ts';
import { serveSimulation } from '../../inspector/serve-simulation.ts';

export interface LiveLab {
  readonly url: string;
  /** Presses one of the page's buttons, and returns a description of the step; `null` if it is not possible now. */
  press(button: string): string | null;
  close(): Promise<void>;
}

/** A clock that never fires. A lab's timers expire only through an explicit move. */
const manualClock = { setTimeout: () => 0, clearTimeout: () => undefined };

/** How many moves the Nodes view keeps. */
const keptMoves = 200;

/** @param port the port on 127.0.0.1; 0 picks a free one */
export async function startLab(scenario: Scenario, port: number): Promise<LiveLab> {
  const redactor = createRedactor();
  const feed = createFeed({ clock, run: randomUUID(), title: scenario.name, source: 'lab' });
  const stage = new Stage(scenario, feed, redactor);
  const demo = createDemo(
    {
      title: 'Moves',
      faults: () => stage.buttons(),
      speeds: [],
      speed: () => 1,
      setSpeed: () => undefined,
      strike: (button) => stage.press(button),
      refusal: () => 'That is not possible now.',
    },
    clock,
  );
  const inspector = await serveSimulation('lab', { feed, clock, redactor, port, demo });
  return {
    url: inspector.url,
    press: (button) => stage.press(button),
    close: async () => {
      stage.end();
      await inspector.close();
    },
  };
}

/** Keeps two copies of the lab in sync: a player, which computes the legal moves, and live actors, which the inspector shows. */
class Stage {
  readonly #scenario: Scenario;
  readonly #feed: Feed;
  readonly #inspect: ReturnType<typeof createXStateSource>['inspect'];
  readonly #teller: FactsTeller;
  #facts: LabFacts | null = null;
  #moves: readonly Traffic[] = [];
  #player: Player;
  #network: AnyActorRef;

  constructor(scenario: Scenario, feed: Feed, redactor: ReturnType<typeof createRedactor>) {
    this.#scenario = scenario;
    this.#feed = feed;
    const program = { id: scenario.name, kind: 'xstate5', label: scenario.name } as const;
    this.#inspect = createXStateSource({ feed, clock, redactor, program }).inspect;
    this.#teller = createFactsTeller({ feed, clock, redactor, facts: () => this.#facts });
    this.#player = beginPlay(scenario);
    this.#network = this.#begin();
    this.#show(frameAt(this.#player));
  }

  buttons(): readonly DemoFault[] {
    const { scenario, at, isFree } = this.#player;
    const beat = isFree ? undefined : scenario.beats[at];
    return [
      {
        name: 'next',
        label: 'Next step',
        help: beat?.title ?? 'The scenario has no next step',
        isFirst: true,
        isDisabled: beat === undefined,
      },
      { name: 'again', label: 'Restart', help: scenario.about, isFirst: true },
      ...choices(this.#player).map(({ move, label }) => ({ name: JSON.stringify(move), label, help: 'Make this move' })),
    ];
  }

  press(button: string): string | null {
    if (button === 'again') {
      this.#network.stop();
      this.#player = beginPlay(this.#scenario);
      this.#network = this.#begin();
      this.#moves = [];
      this.#show(frameAt(this.#player));
      return this.#scenario.beginning;
    }
    const choice = choices(this.#player).find(({ move }) => JSON.stringify(move) === button);
    const moved = button === 'next' ? next(this.#player) : choice === undefined ? this.#player : choose(this.#player, choice);
    if (moved === this.#player) return null;
    this.#player = moved;
    const frame = frameAt(moved);
    if (button === 'next') this.#say(frame.title);
    for (const { move, nodes } of frame.moves) {
      this.#moves = [...this.#moves, ...moveRows(this.#scenario.lab, this.#flying(), move)].slice(-keptMoves);
      this.#network.send({ type: 'move', move });
      this.#show({ ...frame, nodes, broken: [] });
    }
    this.#show(frame);
    for (const sentence of frame.broken) this.#say(`Invariant violated: ${sentence}`);
    return frame.title;
  }

  end(): void {
    this.#network.stop();
  }

  #begin(): AnyActorRef {
    this.#say(this.#scenario.beginning);
    const machine = networkMachine(this.#scenario.lab.nodes, 'network', (sentence) => this.#say(sentence));
    return createActor(machine, { id: 'network', clock: manualClock, inspect: this.#inspect }).start();
  }

  #flying(): NetworkContext['flying'] {
    return (this.#network.getSnapshot() as { readonly context: NetworkContext }).context.flying;
  }

  #show({ number, title, nodes, broken }: Frame): void {
    const inFlight = this.#flying().map(({ message }) => messageRow(this.#scenario.lab, message, 'inFlight'));
    this.#facts = { step: `${number}/${lengthOf(this.#player)} ${title}`, nodes, traffic: [...this.#moves, ...inFlight], broken };
    this.#teller.heard(null);
  }

  #say(sentence: string): void {
    this.#feed.append({ type: '@inspector.decision', sentence });
  }
}
