/** Regent's JupyterLab extension. Each folder has the plugins of one feature. */
import type { JupyterFrontEndPlugin } from '@jupyterlab/application';

const features = import.meta.glob<JupyterFrontEndPlugin<unknown>[]>('./*/index.ts', { eager: true, import: 'default' });

export default Object.values(features).flat();
