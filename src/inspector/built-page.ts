import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { hint } from '../domain/hint.ts';
import { withCommandName } from '../util/installation.ts';

/** The launcher and `npm run demo` build the page into this folder. */
export const pageFolder: string = resolve(import.meta.dirname, '../../node_modules/.regent-page');

/** Returns the folder of the built page (`null` if the launcher has not built it) and the command that prints the page's URL. */
export function builtPage(clusterName = 'regent'): { readonly pageFolder: string | null; readonly command: string } {
  return { pageFolder: existsSync(pageFolder) ? pageFolder : null, command: withCommandName(hint('inspect', clusterName)).slice(1, -1) };
}
