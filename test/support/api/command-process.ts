/** Runs many command lines in one child process, because starting Node and loading the modules is most of a short command's time. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { bypassProxy } from '../../../src/util/program-environment.ts';
import type { CommandResult } from '../../../src/util/process.ts';

export interface CommandProcess extends Disposable {
  /** One command at a time. Its standard output is discarded. */
  readonly run: (args: readonly string[]) => Promise<CommandResult>;
}

export function startCommandProcess(): CommandProcess {
  const child = fork(import.meta.filename, { execArgv: [], stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
  const exited = new AbortController();
  child.once('exit', () => exited.abort());
  return {
    async run(args) {
      child.send(args);
      const [result] = await once(child, 'message', { signal: AbortSignal.any([exited.signal, AbortSignal.timeout(240_000)]) });
      return result as CommandResult;
    },
    [Symbol.dispose]: () => void child.kill('SIGKILL'),
  };
}

if (import.meta.main) {
  bypassProxy();
  let stderr = '';
  process.stderr.write = (text: string | Uint8Array): boolean => {
    stderr += String(text);
    return true;
  };
  process.on('message', (args: readonly string[]) => {
    stderr = '';
    void import('../../../src/cli/command-line.ts')
      .then(({ main }) => main(args))
      .then((exitCode) => process.send?.({ exitCode, stdout: '', stderr }));
  });
}
