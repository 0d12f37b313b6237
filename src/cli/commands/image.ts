import { statSync } from 'node:fs';
import { MachineError } from '../../domain/errors.ts';
import { nodeImage } from '../../provision/image/image.ts';
import type { Output } from '../output.ts';

/** What the launcher built or renewed before this. */
export function image(output: Output): Promise<number> {
  const { tag, path, basePath, exists } = nodeImage();
  if (!exists) throw new MachineError('the node image is not built yet', { next: '`./regent image` builds it.' });
  const made = statSync(basePath).mtime;
  output.out(output.json ? `${JSON.stringify({ tag, path, made })}\n` : `${tag}, ${sayAge(made)}\n${path}\n`);
  return Promise.resolve(0);
}

/** Debian repairs something every week; what is older than this lacks much. */
export const oldAfterDays = 30;

export const daysSince = (made: Date): number => Math.floor((Date.now() - made.getTime()) / 86_400_000);

const sayAge = (made: Date): string => `built on ${made.toISOString().slice(0, 10)} (${daysSince(made)} days ago)`;
