/** The deliveries that are under way. A slow one continues while the statechart serves the other destinations. */
import { errorMessageOf } from '../../domain/errors.ts';
import type { Attempt, Delivery, SendFailure } from '../../domain/notifications/outbox.ts';
import { withTimeout } from '../../util/wait.ts';

const waitMs = 1_000;

export class Transit {
  /** By destination. An entry stays until its outcome is collected, so that a delivery that is planned again is not sent again. */
  readonly #entries = new Map<string, { readonly delivery: Delivery; readonly outcome: Promise<Attempt> }>();

  get deliveries(): readonly Delivery[] {
    return [...this.#entries.values()].map(({ delivery }) => delivery);
  }

  /** Starts a delivery, unless its destination is busy. */
  start(delivery: Delivery, label: string, send: () => Promise<SendFailure | null>): void {
    if (this.#entries.has(delivery.destination)) return;
    const sending = send().catch((error: unknown) => ({ reason: errorMessageOf(error) }));
    this.#entries.set(delivery.destination, { delivery, outcome: sending.then((failure) => ({ ...delivery, label, failure })) });
  }

  /** Waits briefly, and returns the attempts that have ended. */
  async collect(): Promise<readonly Attempt[]> {
    const outcomes = await Promise.all([...this.#entries.values()].map(({ outcome }) => withTimeout(outcome, waitMs)));
    const attempts = outcomes.flatMap((attempt) => attempt ?? []);
    for (const { destination } of attempts) this.#entries.delete(destination);
    return attempts;
  }
}
