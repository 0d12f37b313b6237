/** Fills the cache for the hosts suite, which would otherwise do so itself. */
import { baseArchive } from '../hosts/base.ts';
import { prepareRelease } from '../hosts/releases.ts';

await Promise.all([baseArchive(), ...['8e28db5', 'ebfde5d'].map((commit) => prepareRelease(commit))]);
