/** Runs a part of the image build as on a host with other mounts and variables. */
import { join } from 'node:path';
import { imageSources } from '../../../src/host/image/image.ts';
import { start } from '../servers.ts';

export interface BuildHost {
  /** Shell commands that prepare the private mount namespace. */
  readonly setup: string;
  readonly env?: NodeJS.ProcessEnv;
}

/** A `setup` command for the mount options of a hardened /var or /home. */
export const restrictMount = (folder: string): string =>
  `mount --bind '${folder}' '${folder}'; mount -o remount,bind,noexec,nodev,nosuid '${folder}'`;

/**
 * @param module a file of src/host/image, which `call` sees as `module`
 * @returns the output, followed by the message and advice of any error
 */
export async function callOnHost({ setup, env }: BuildHost, module: string, call: string): Promise<{ ok: boolean; output: string }> {
  const code = `
    const module = await import(${JSON.stringify(join(imageSources, '../src/host/image', module))});
    await ${call}.catch((error) => { console.log(error.message, error.next); process.exitCode = 1; });`;
  const node = [process.execPath, '--input-type=module', '--eval', code];
  const program = start('unshare', ['--mount', 'sh', '-ec', `${setup}\nexec "$@"`, 'sh', ...node], { env: { ...process.env, ...env } });
  return { ok: (await program.ended) === 0, output: program.output() };
}
