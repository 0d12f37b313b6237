import type { Feed } from './feed.ts';

/** The recordings that a program has stored. The server shows one in place of the live feed if a URL has `?recording=ID`. */
export interface Archive {
  /** The response to `GET /recordings`, in a format that the program's page plug-in defines. */
  list(): Promise<object>;
  /** Resolves to `null` if there is no such recording. A page calls it several times in a row. */
  open(id: string): Promise<Feed | null>;
}
