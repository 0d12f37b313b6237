/** Logins and copies from the host, as whole processes. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { command } from '../../src/util/process.ts';
import type { Workload } from '../compare.ts';
import { roundsOr } from '../rounds.ts';
import { elapsedMs } from './jobs.ts';
import type { Server } from './workloads.ts';

export interface SshServer extends Server {
  /** Runs the command that follows on the server. */
  readonly ssh: readonly string[];
  /** Copies the source that follows to the destination, recursively. */
  readonly scp: readonly string[];
  /** The notebook folder, as an operand of `scp`. */
  readonly folder: string;
}

const rounds = roundsOr(6);

export const timeProgram = ([program = '', ...args]: readonly string[]): Promise<number> =>
  elapsedMs(() => command(program, args, { timeoutMs: 300_000 }));

export const login: Workload<SshServer> = {
  subjects: { login: { what: 'Run `true` through `ssh`' } },
  rounds: roundsOr(10),
  prepare: ({ ssh }) => Promise.resolve(async () => ({ login: await timeProgram([...ssh, 'true']) })),
};

export const copiesOf = ({ mib, files }: Readonly<Record<'mib' | 'files', number>>): Workload<SshServer> => ({
  subjects: {
    copyIn: { what: `\`cp\` ${mib} MiB to the share` },
    copyOut: { what: `\`cp\` ${mib} MiB from the share` },
    copyFiles: { what: `\`cp\` ${files} files to the share` },
  },
  rounds,
  prepare({ ssh, scp, folder }, cleanup) {
    const { path } = cleanup.use(mkdtempDisposableSync('/var/tmp/regent-copies-'));
    writeFileSync(join(path, 'copied.bin'), randomBytes(mib * 2 ** 20));
    mkdirSync(join(path, 'copied'));
    for (let k = 0; k < files; k += 1) writeFileSync(join(path, `copied/${k}.bin`), randomBytes(3_000));
    return Promise.resolve(async () => {
      const copyIn = await timeProgram([...scp, join(path, 'copied.bin'), `${folder}/`]);
      const copyOut = await timeProgram([...scp, `${folder}/copied.bin`, join(path, 'returned.bin')]);
      const copyFiles = await timeProgram([...scp, join(path, 'copied'), `${folder}/`]);
      await timeProgram([...ssh, `cd ${folder.split(':')[1]} && rm -r copied copied.bin`]);
      await command('rm', [join(path, 'returned.bin')]);
      return { copyIn, copyOut, copyFiles };
    });
  },
});
