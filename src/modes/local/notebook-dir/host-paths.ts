/** The folder's paths on the host, which containers create as links to its mount. */
import { collides } from '../../../storage/host-folders/refusals.ts';
import type { NotebookDir } from '../description.ts';

const pathsOf = ({ path, given }: NotebookDir): readonly string[] => [...new Set([path, given])];

/** Returns the paths that resolve in containers, the real one first. */
export const linkedPaths = (folder: NotebookDir): readonly string[] => pathsOf(folder).filter((path) => !collides(path));

export const collidingPaths = (folder: NotebookDir): readonly string[] => pathsOf(folder).filter(collides);
