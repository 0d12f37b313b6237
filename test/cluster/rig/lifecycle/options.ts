/** The options of `up` before and after the cluster's first restart. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { baseUrl } from '../environment/context.ts';
import { replicated, scratch } from '../test-cluster.ts';

/** The memory limit of the second options, which also makes etcd's quota small. */
export const memMib = 640;
export const requirements = join(scratch, 'requirements.txt');
/** An empty list needs no image build. */
export const resetRequirements = (): void => writeFileSync(requirements, '\n');
resetRequirements();

export const firstOptions = ['--base-url', baseUrl, ...replicated];
export const secondOptions = [
  ...replicated,
  '--tls',
  '--mem',
  String(memMib),
  '--allow-control',
  '--standby',
  'cold',
  '--requirements',
  requirements,
];
