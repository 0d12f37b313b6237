/** Stands in for /run/regent, which only root can write and which real clusters use. A child process loads it through `--import`. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

/** By path under /run/regent. */
export const localFiles = new Map<string, string>();

const folder = '/run/regent/';
const { readFileSync } = fs;
fs.readFileSync = ((...args: Parameters<typeof readFileSync>) => {
  const [path] = args;
  if (typeof path !== 'string' || !path.startsWith(folder)) return readFileSync(...args);
  const text = localFiles.get(path.slice(folder.length));
  if (text === undefined) throw new Error(`ENOENT: ${path}`);
  return text;
}) as typeof readFileSync;
syncBuiltinESMExports();
