/** The event streams from the simulated master, one per framework. A stream can stall, break or be closed. */
import type { SubscriptionEvent } from '../../domain/mesos/observations.ts';
import type { Network } from '../network.ts';
import type { VirtualClock } from '../virtual-clock.ts';
import { masterPlace, type Framework, type Master } from './model.ts';

export class SimStreams {
  readonly #clock: VirtualClock;
  readonly #network: Network;
  readonly #master: Master;

  constructor(clock: VirtualClock, network: Network, master: Master) {
    this.#clock = clock;
    this.#network = network;
    this.#master = master;
  }

  /** Sends an event on the framework's stream. If the subscriber is unreachable, the stream breaks. */
  tell(framework: Framework, event: SubscriptionEvent, onTaken: () => void = () => undefined): void {
    const { subscriber } = framework;
    if (subscriber === null || !this.#master.isUp) return;
    const arrive = (): void => {
      if (framework.subscriber !== subscriber) return;
      subscriber.tell(event);
      onTaken();
    };
    const send = (): void =>
      this.#network.stream(masterPlace, subscriber.place, subscriber.sent, arrive, () => {
        if (framework.subscriber === subscriber) this.end(framework);
      });
    if (subscriber.held === null) send();
    else subscriber.held.push(send);
  }

  /** Closes the stream and notifies its subscriber. */
  close(framework: Framework, why: string): void {
    const { subscriber } = framework;
    this.end(framework);
    if (subscriber !== null) this.#network.send(masterPlace, subscriber.place, () => subscriber.tell({ type: 'mesos.disconnected', why }));
  }

  /** Drops the subscriber without notifying it, and discards the framework's offers. */
  end(framework: Framework): void {
    framework.subscriber = null;
    for (const agent of framework.offers.values()) agent.offerId = null;
    framework.offers.clear();
    framework.inverseOffers.clear();
  }

  /** Drops the subscribers that are unreachable. */
  reconsider(frameworks: Iterable<Framework>): void {
    for (const framework of frameworks) {
      const { subscriber } = framework;
      if (
        subscriber !== null &&
        !(this.#network.reaches(masterPlace, subscriber.place) && this.#network.reaches(subscriber.place, masterPlace))
      )
        this.end(framework);
    }
  }

  /** Stalls all streams for `forMs` without closing them, then delivers the backlog. Returns false if there is no stream to stall. */
  stall(frameworks: Iterable<Framework>, forMs: number): boolean {
    const stalling = [...frameworks].flatMap(({ subscriber }) => (subscriber === null || subscriber.held !== null ? [] : [subscriber]));
    for (const subscriber of stalling) subscriber.held = [];
    if (stalling.length === 0) return false;
    this.#clock.setTimeout(() => {
      for (const subscriber of stalling) {
        const held = subscriber.held ?? [];
        subscriber.held = null;
        for (const send of held) send();
      }
    }, forMs);
    return true;
  }
}
