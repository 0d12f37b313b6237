/** A file system that the site has mounted on every host. Regent only binds it. */
import type { Storage } from './storage.ts';

/** @param bind the command that binds the folder, and exits when it is unmounted */
export const siteStorage = (bind: readonly string[]): Storage => ({
  files: [],
  servers: [],
  mount: { name: 'share', description: 'Shared storage', command: bind, restartOn: [] },
  removeDeparted: () => Promise.resolve(),
  create: () => Promise.resolve(),
  configure: () => Promise.resolve(),
  replica: () => Promise.resolve(null),
  space: () => null,
  problem: () => Promise.resolve(null),
});
