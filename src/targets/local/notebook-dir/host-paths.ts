/** The folder's paths on the host, which containers create as links to its mount. */
import type { NotebookDir } from '../description.ts';

/** Containers have these folders themselves, but a link may be created inside them. */
const containerFolder = /^\/(home(\/(regent|user))?|media|mnt|opt|root|scratch|srv|tmp|var(\/(local|opt|tmp))?)$/;
/** Regent manages everything in these. */
const managedFolder = /^\/(shared|mnt\/regent|opt\/(build|jupyter|packages|uv|widgets))(\/|$)/;

const collides = (path: string): boolean => (containerFolder.test(path) || managedFolder.test(path)) && path !== '/shared/notebooks';
const pathsOf = ({ path, given }: NotebookDir): readonly string[] => [...new Set([path, given])];

/** Returns the paths that resolve in containers, the real one first. */
export const linkedPaths = (folder: NotebookDir): readonly string[] => pathsOf(folder).filter((path) => !collides(path));

export const collidingPaths = (folder: NotebookDir): readonly string[] => pathsOf(folder).filter(collides);
