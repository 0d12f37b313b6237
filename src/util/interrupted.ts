/** On SIGINT or SIGTERM, prints a hint on how to resume, and exits. */
export function exitOnInterrupt(print: (text: string) => void, hint: string): void {
  for (const [signal, status] of [
    ['SIGINT', 130],
    ['SIGTERM', 143],
  ] as const) {
    process.once(signal, () => {
      print(`\nregent: interrupted. ${hint}\n`);
      process.exit(status);
    });
  }
}

/** Resolves on SIGINT or SIGTERM. Call it before printing a URL, because a user or a test may interrupt as soon as that appears. */
export function untilInterrupted(): Promise<void> {
  return new Promise((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => resolve());
  });
}
