/** The options of `up` before and after the cluster's first restart. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { baseUrl } from '../environment/context.ts';
import { scratch } from '../test-cluster.ts';

/** The memory limit of the second options, which also makes etcd's quota small. */
export const memMib = 640;
export const requirements = join(scratch, 'requirements.txt');
/** An empty list needs no image build. */
export const resetRequirements = (): void => writeFileSync(requirements, '\n');
resetRequirements();

/** Off by default, because the other local clusters have the cache, and servers and upgraded clusters have a client per agent. */
export const shareCache = process.env['REGENT_TEST_SHARE_CACHE'] ?? 'off';

export const firstOptions = ['--base-url', baseUrl, '--share-cache', shareCache];
export const secondOptions = [
  '--share-cache',
  'on',
  '--tls',
  '--mem',
  String(memMib),
  '--allow-control',
  '--standby',
  'cold',
  '--requirements',
  requirements,
];
