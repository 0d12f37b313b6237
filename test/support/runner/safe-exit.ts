/** Preloaded into test processes, which `--test-force-exit` ends with `process.exit`. */
import { setFlagsFromString } from 'node:v8';
import { runInThisContext } from 'node:vm';

// They send their results through stdout, and the exit would discard those still queued.
const handle = Reflect.get(process.stdout, '_handle') as { setBlocking?: (isBlocking: boolean) => void } | undefined;
handle?.setBlocking?.(true);

// The exit joins V8's threads, and deadlocks if a compiler thread is waiting for the main thread to collect garbage.
process.on('exit', () => {
  for (const flag of ['--no-turbofan', '--no-maglev', '--allow-natives-syntax']) setFlagsFromString(flag);
  runInThisContext('%WaitForBackgroundOptimization()');
});
