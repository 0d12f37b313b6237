import { existsSync } from 'node:fs';
import { hint } from '../domain/hint.ts';
import { pageFolder, withCommandName } from '../util/installation.ts';

/** Returns the folder of the built page (`null` if it is not built) and the command that prints the page's URL. */
export function builtPage(clusterName = 'regent'): { readonly pageFolder: string | null; readonly command: string } {
  return { pageFolder: existsSync(pageFolder) ? pageFolder : null, command: withCommandName(hint('inspect', clusterName)).slice(1, -1) };
}
