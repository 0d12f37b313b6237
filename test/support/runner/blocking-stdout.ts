/** Preloaded into test processes. They send their results through stdout, and `--test-force-exit` would discard those still queued. */
const handle = Reflect.get(process.stdout, '_handle') as { setBlocking?: (isBlocking: boolean) => void } | undefined;
handle?.setBlocking?.(true);
