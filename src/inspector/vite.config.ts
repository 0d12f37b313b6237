/** Builds the page of a cluster into the folder that `--outDir` names. */
import { join } from 'node:path';
import { pageConfig } from '#inspector/vite.config.ts';

export default pageConfig(join(import.meta.dirname, 'web'));
