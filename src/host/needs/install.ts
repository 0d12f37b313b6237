/** Installs the missing needs. Each step ends with a rename or is completed by dpkg, so the next run resumes an interrupted one. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError } from '../../domain/errors.ts';
import { installationRoot, pageBuildProblem } from '../../util/installation.ts';
import { isEtcdInstalled } from '../image/etcd-layer.ts';
import { cacheDirectory, nodeImage, type NotebookPackages } from '../image/image.ts';
import { settleAll } from '../image/steps.ts';
import { createPython, installPackages, missingBuildTools, missingPackages, requireInstallable } from './debian.ts';
import { Installer, requireWritable, type Log } from './installer.ts';
import type { Needs } from './needs.ts';
import { buildPage, hasPage } from './page.ts';
import { downloadReportScripts, hasReportScripts } from './report-scripts.ts';

interface Missing {
  /** The Debian packages that the image's build waits for. */
  readonly buildTools: readonly string[];
  readonly packages: readonly string[];
  readonly python: boolean;
  readonly scripts: boolean;
  readonly page: boolean;
  readonly image: NotebookPackages | undefined;
}

/**
 * Writes nothing and runs no program if nothing is missing.
 * @throws {MachineError} if something cannot be installed
 * @throws {UsageError} if the user's packages cannot be added to the image
 */
export async function installNeeds(needs: Needs, log: Log): Promise<void> {
  const cache = cacheDirectory();
  const { buildTools, packages, python, scripts, page, image } = findMissing(needs, cache);
  if (buildTools.length + packages.length === 0 && !python && !scripts && !page && image === undefined) return;
  const problem = page ? pageBuildProblem() : null;
  if (problem !== null)
    throw new MachineError(problem, {
      next: 'Move the checkout to a path without that character. In an npm installation, set REGENT_CACHE to one.',
    });
  requireInstallable([...buildTools, ...packages]);
  if (scripts || page)
    requireWritable(
      join(installationRoot, 'node_modules'),
      'Run the same command once as the owner of that folder, or use your own copy of Regent.',
    );
  const renewed = needs.renew === true ? new Date().toISOString() : undefined;
  // The previous holder of the lock may have installed some of it.
  await Installer.run(cache, log, (installer) => installMissing(installer, findMissing(needs, cache), renewed));
}

function findMissing({ programs = {}, page = false, python = false, image, renew = false }: Needs, cache: string): Missing {
  const wanted = image && nodeImage(cache, image);
  const builds = wanted !== undefined && (renew || !wanted.exists || !isEtcdInstalled(cache, wanted.etcdPath));
  const buildTools = builds || 'mmdebstrap' in programs ? missingBuildTools() : [];
  return {
    buildTools,
    packages: missingPackages(programs).filter((name) => !buildTools.includes(name)),
    python: (python || builds) && !existsSync(join(cache, 'python/bin/python3')),
    scripts: (page || python || wanted !== undefined) && !hasReportScripts(),
    page: page && !hasPage(),
    image: builds ? image : undefined,
  };
}

/** After a failure, the running steps finish, so that dpkg is not interrupted and the next run has their results. */
async function installMissing(installer: Installer, missing: Missing, renewed: string | undefined): Promise<void> {
  const { cache, log } = installer;
  const { image } = missing;
  const { buildImage, buildLowerLayers } = await import('../image/build.ts');

  async function installSystem(): Promise<void> {
    await installPackages(installer, missing.buildTools);
    if (missing.python) await installer.step('Python with pip', () => createPython(installer));
    // Invalid requirements must fail before minutes are spent on the layers, and a renewal would download etcd twice.
    const startsEarly = image?.requirements === '' && renewed === undefined;
    await settleAll([installPackages(installer, missing.packages), ...(startsEarly ? [buildLowerLayers(cache, log, image)] : [])]);
  }

  // The page comes last, because the launcher takes it as the sign of a complete installation.
  async function installBrowserFiles(): Promise<void> {
    if (missing.scripts) await installer.step('the scripts for reports', () => downloadReportScripts(installer));
    if (missing.page) await installer.step("the inspector's page", () => buildPage(installer));
  }

  await settleAll([installSystem(), installBrowserFiles()]);
  if (image !== undefined) await installer.step('the node image', () => buildImage(cache, log, image, renewed));
}
