/** Stops what a benchmark has started, even if the benchmark is interrupted. */
const pending = new Set<() => void>();

process.once('exit', () => {
  // Clean up in reverse order, as `using` does.
  for (const cleanUp of [...pending].toReversed()) cleanUp();
});
// The handlers stay installed, so that a second signal cannot interrupt the cleanup.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => process.exit(1));

/** @param cleanUp runs once: when the scope is left, or else before this process exits */
export function deferCleanup(cleanUp: () => void): Disposable {
  pending.add(cleanUp);
  return {
    [Symbol.dispose]: () => {
      if (pending.delete(cleanUp)) cleanUp();
    },
  };
}
