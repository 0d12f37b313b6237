import { existsSync, statSync } from 'node:fs';
import { MachineError } from '../../domain/errors.ts';
import { nodeImage } from '../../provision/image/image.ts';
import type { Options } from '../../targets/selection.ts';
import type { Output } from '../../util/output.ts';

/** Prints the node image's tag and path. The launcher has already built or renewed the default image. */
export async function image(options: Options, output: Output): Promise<number> {
  const { config } = options;
  const { tag, path, basePath } =
    typeof config === 'string' ? await (await import('../../targets/servers/workstation/image.ts')).buildImageFor(config) : nodeImage();
  if (!existsSync(path)) throw new MachineError('the node image is not built yet', { next: '`./regent image` builds it.' });
  const made = statSync(basePath).mtime;
  output.out(output.json ? `${JSON.stringify({ tag, path, made })}\n` : `${tag}, ${describeAge(made)}\n${path}\n`);
  return 0;
}

/** The age at which an image counts as outdated. Debian publishes security fixes every week. */
export const oldAfterDays = 30;

export const daysSince = (made: Date): number => Math.floor((Date.now() - made.getTime()) / 86_400_000);

const describeAge = (made: Date): string => `built on ${made.toISOString().slice(0, 10)} (${daysSince(made)} days ago)`;
