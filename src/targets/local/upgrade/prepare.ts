import { command } from '../../../util/process.ts';
import type { RigDescription } from '../description.ts';
import { keepImageArchive } from '../image-archives.ts';
import { addImage } from '../images.ts';
import type { RigSettings } from '../settings.ts';
import { launcherOf } from '../../../provision/versions/contents.ts';
import { addCommandVersion } from '../versions/running.ts';
import { commandVersion } from '../../../provision/versions/manifest.ts';
import { phasesOf, type Output } from '../../../util/output.ts';
import { rigSettings } from '../lifecycle/start-settings.ts';
import type { StartPlan } from '../lifecycle/start-plan.ts';

export const prepareStep = 'install this version and its node image beside the running ones';

/** Does everything that needs the network or much disk space, without affecting the running cluster. */
export async function prepareUpgrade(rig: RigDescription, plan: StartPlan, output: Output): Promise<RigSettings> {
  const phase = phasesOf(output);
  const wanted = await rigSettings(plan, phase, (message) => output.err(`regent: ${message}\n`));
  return phase(`install Regent ${commandVersion()}`, async () => {
    await addCommandVersion(rig.name);
    await command(launcherOf(wanted.sourceDir), ['--version']);
    const tag = wanted.imageTag;
    const path = await keepImageArchive(rig.name, { tag, path: wanted.imagePath });
    await addImage(rig, { tag, path });
    return { ...wanted, imagePath: path };
  });
}
