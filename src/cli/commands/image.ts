import { existsSync, statSync } from 'node:fs';
import { MachineError } from '../../domain/errors.ts';
import { nodeImage } from '../../provision/image/image.ts';
import type { Options } from '../../config/options.ts';
import { printResult, type Output } from '../../util/output.ts';
import { daysSince } from '../../provision/image/age.ts';

type ImageOptions = Options & { readonly config?: string };

/** Prints the node image's tag and path. The launcher has already built or renewed the default image. */
export async function image(options: ImageOptions, output: Output): Promise<number> {
  const { config } = options;
  const { tag, path, basePath } =
    config !== undefined ? await (await import('../../targets/servers/workstation/image.ts')).buildImageFor(config) : nodeImage();
  if (!existsSync(path)) throw new MachineError('the node image is not built yet', { next: '`./regent image` builds it.' });
  const made = statSync(basePath).mtime;
  printResult(output, { tag, path, made }, `${tag}, ${describeAge(made)}\n${path}`);
  return 0;
}

const describeAge = (made: Date): string => `built on ${made.toISOString().slice(0, 10)} (${daysSince(made)} days ago)`;
