import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { imageSources } from '../image/image.ts';
import { skipped, type Finding } from './result.ts';

/** An image of the user's own keeps its etcd, whatever Regent builds. */
export function ownImageEtcd(image: string): Finding {
  const minimum = readFileSync(join(imageSources, 'etcd/minimum-version'), 'utf8').trim();
  const fix = `If its etcd is older than ${minimum}, rebuild it from the image of \`./regent image\`.`;
  return { id: 'image-etcd', ...skipped(`the etcd of your own image ${image} is not checked`, fix) };
}
