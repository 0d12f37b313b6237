/** What a command needs besides Node and the npm modules. It declares that as soon as it has resolved its settings. */
import type { Output } from '../../util/output.ts';
import type { NotebookPackages } from '../image/image.ts';
import { isCommandInCopy } from '../versions/manifest.ts';

/** Debian packages by the program or absolute path that they provide. What exists already, such as docker-ce, is never replaced. */
export type Programs = Readonly<Record<string, string>>;

export interface Needs {
  readonly programs?: Programs;
  /** The inspector's page. It includes the scripts for reports, so that the installation is complete for other users and for servers. */
  readonly page?: boolean;
  /** A Python with pip, and the scripts for reports: what Regent's Python distribution is built and tested with. */
  readonly python?: boolean;
  /** The node image with these packages, and etcd's programs. It includes the tools that build them. */
  readonly image?: NotebookPackages | undefined;
  /** Builds `image` again, with Debian's updates. */
  readonly renew?: boolean;
}

/** Only root can install restic. For another user, the operation reports that it is missing. */
export const backupPrograms: Programs = process.getuid?.() === 0 ? { restic: 'restic' } : {};

/** Whether the launcher started this process. Services, versioned copies and `npm run demo` install nothing. */
export const mayInstall = (): boolean => process.env['LAUNCHED_BY_REGENT'] === String(process.pid) && !isCommandInCopy();

/** Installs what is missing, if this process may. @throws {MachineError} if something cannot be installed */
export async function provideNeeds(needs: Needs, { quiet, err }: Output): Promise<void> {
  if (!mayInstall()) return;
  const { installNeeds } = await import('./install.ts');
  await installNeeds(needs, (line) => {
    if (!quiet) err(`regent: ${line}\n`);
  });
}
