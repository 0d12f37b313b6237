/** Keeps unpacked packages in folders that are named by their checksum. */
import { createHash } from 'node:crypto';
import { createReadStream, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

export async function sha256Of(path: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path, { highWaterMark: 2 ** 20 })) hash.update(chunk as Buffer);
  return hash.digest('hex');
}

/** Creates `target` only once it is complete. The temporary files are beside it, because /tmp may be too small. */
export async function fillOnce(target: string, fill: (folder: string, scratch: string) => Promise<void>): Promise<void> {
  if (existsSync(target)) return;
  mkdirSync(join(target, '..'), { recursive: true, mode: 0o700 });
  const scratch = mkdtempSync(`${target}.partial-`);
  const folder = join(scratch, 'result');
  const remove = (): void => rmSync(scratch, { recursive: true, force: true });
  // An interrupt exits without running `finally`.
  process.once('exit', remove);
  try {
    mkdirSync(folder);
    await fill(folder, scratch);
    // Another command may have finished first.
    if (!existsSync(target)) renameSync(folder, target);
  } finally {
    process.off('exit', remove);
    remove();
  }
}
