/** On SIGINT or SIGTERM, prints a hint on how to resume, and exits. */
export function sayWhenInterrupted(print: (text: string) => void, hint: string): void {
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
