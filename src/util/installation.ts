/** The copy of Regent that this process runs from. */
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

export const installationRoot: string = resolve(import.meta.dirname, '../..');

/** The inspector's built page. It is beside the modules that it is built from, because checkouts may share a cache. */
export const pageFolder: string = join(installationRoot, 'node_modules/.regent-page');

/** Why the page cannot be built here, or `null`. Vite reads a path as a URL, and drops its query and fragment. */
export function pageBuildProblem(): string | null {
  const character = /[#?]/.exec(installationRoot)?.[0];
  if (character === undefined) return null;
  return `cannot build the inspector's page: the path "${installationRoot}" contains "${character}"`;
}

export const { version } = JSON.parse(readFileSync(join(installationRoot, 'package.json'), 'utf8')) as { readonly version: string };

/** The launcher writes this marker when it copies an npm package. A checkout has none. */
const isInstalled: boolean = existsSync(join(installationRoot, 'src/.installed'));

/** What the user types to run Regent. */
export const commandName: string = isInstalled ? 'regent' : './regent';

/**
 * Replaces `./regent` in the commands that a text suggests. Paths such as `./regent.yaml`, and user input, which starts with a double
 * quote, stay unchanged.
 */
export function withCommandName(text: string, name: string = commandName): string {
  return text.replace(/(?<=^ *|`|(?:Run:|&&|sudo) |[$<]\()\.\/regent(?= [a-z-]|`)/gm, name);
}
