import { command } from '../../../util/process.ts';
import type { LocalCluster } from '../description.ts';
import { saveImageArchive } from '../docker/image-archives.ts';
import { addImage } from '../docker/images.ts';
import type { LocalSettings } from '../settings/settings.ts';
import { launcherOf } from '../../../host/versions/contents.ts';
import { addCommandVersion } from '../versions/running.ts';
import { commandVersion } from '../../../host/versions/manifest.ts';
import { phasesOf, type Output } from '../../../util/output.ts';
import { localSettings } from '../lifecycle/start-settings.ts';
import type { StartPlan } from '../lifecycle/start-plan.ts';
import { provideNeeds } from '../../../host/needs/needs.ts';
import { needsToStart } from '../lifecycle/needs.ts';

/** Does everything that needs the network or much disk space, without affecting the running cluster. */
export async function prepareUpgrade(cluster: LocalCluster, plan: StartPlan, output: Output): Promise<LocalSettings> {
  await provideNeeds(needsToStart(plan), output);
  const phase = phasesOf(output);
  const wanted = await localSettings(plan, phase, (message) => output.err(`regent: ${message}\n`));
  return phase(`install Regent ${commandVersion()}`, async () => {
    await addCommandVersion(cluster.name);
    await command(launcherOf(wanted.sourceDir), ['--version']);
    const tag = wanted.imageTag;
    const path = await saveImageArchive(cluster.name, { tag, path: wanted.imagePath });
    await addImage(cluster, { tag, path });
    return { ...wanted, imagePath: path };
  });
}
