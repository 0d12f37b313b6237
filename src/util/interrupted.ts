import { constants } from 'node:os';

const signals = ['SIGINT', 'SIGTERM'] as const;

/** On SIGINT or SIGTERM, prints a hint on how to resume, and exits. */
export function exitOnInterrupt(print: (text: string) => void, hint: string): void {
  for (const signal of signals)
    process.once(signal, () => {
      print(`\nregent: interrupted. ${hint}\n`);
      process.exit(128 + constants.signals[signal]);
    });
}

/** Resolves on SIGINT or SIGTERM. Call it before printing a URL, because a user or a test may interrupt as soon as that appears. */
export function untilInterrupted(): Promise<void> {
  return new Promise((resolve) => {
    for (const signal of signals) process.once(signal, () => resolve());
  });
}
