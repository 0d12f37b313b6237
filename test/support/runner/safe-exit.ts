/** Preloaded into test processes, which `--test-force-exit` ends with `process.exit`. */
import { isMainThread } from 'node:worker_threads';

// They send their results through stdout, and the exit would discard those still queued.
const handle = Reflect.get(process.stdout, '_handle') as { setBlocking?: (isBlocking: boolean) => void } | undefined;
handle?.setBlocking?.(true);

// Node's own exit joins V8's threads, and deadlocks if a compiler is waiting for the main thread to collect garbage (nodejs/node#54918).
// `process.exit` calls `reallyExit` after the listeners of `exit`. Replacing the program ends the threads without a wait.
if (process.execve !== undefined && isMainThread)
  Reflect.set(process, 'reallyExit', (status: number) => process.execve?.('/bin/sh', ['sh', '-c', `exit ${status}`], {}));
