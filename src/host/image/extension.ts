/**
 * Builds the JupyterLab extension. It takes every package from JupyterLab's page at run time, so the build needs neither JupyterLab's
 * npm packages nor a network.
 */
import { hash } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Rolldown } from 'vite';
import { extensionDirectory } from './image.ts';

const name = 'regent';

/** Writes the prebuilt extension into the root file system `root`. */
export async function buildExtension(root: string): Promise<void> {
  const [container] = await bundle('container.ts');
  const [plugins, ...assets] = await bundle('index.ts');
  const style = assets.map((asset) => (asset.type === 'asset' ? asset.source.toString() : '')).join('');
  const args = [name, plugins.imports, style].map((value) => JSON.stringify(value)).join(', ');
  const script = `'use strict';
((exports) => {
${container.code}
return exports;
})({}).register(${args}, (require, exports) => {
${plugins.code}
});
`;
  // Jupyter lets browsers cache this file forever.
  const load = `static/remoteEntry.${hash('sha256', script).slice(0, 16)}.js`;
  const manifest = {
    name,
    // Regent's version would change the image with every release.
    version: '1.0.0',
    description: 'Cluster status, kept outputs and earlier versions',
    jupyterlab: { extension: true, _build: { load, extension: './extension' } },
  };
  const folder = join(root, 'opt/jupyter/share/jupyter/labextensions', name);
  await mkdir(join(folder, 'static'), { recursive: true });
  await writeFile(join(folder, load), script);
  await writeFile(join(folder, 'package.json'), JSON.stringify(manifest));
}

/** Returns one CommonJS module, followed by its style sheet if it has one. */
async function bundle(entry: string): Promise<Rolldown.RolldownOutput['output']> {
  const { build } = await import('vite');
  const [{ output }] = (await build({
    root: extensionDirectory,
    logLevel: 'error',
    // No file outside the extension may affect the result. A versioned copy even lacks the base of its tsconfig.json.
    configFile: false,
    envDir: false,
    oxc: false,
    css: { postcss: {} },
    build: {
      write: false,
      lib: { entry, formats: ['cjs'], fileName: name },
      rolldownOptions: {
        tsconfig: false,
        external: /^[@\w]/,
        output: { exports: 'named', esModule: true, codeSplitting: false },
      },
    },
  })) as [Rolldown.RolldownOutput];
  return output;
}
