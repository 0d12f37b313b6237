import { command } from '../../local/command.ts';
import type { RigDescription } from '../../local/description.ts';
import { keepImageArchive } from '../../local/image-archives.ts';
import { addImage } from '../../local/images.ts';
import type { RigSettings } from '../../local/settings.ts';
import { launcherOf } from '../../local/versions/contents.ts';
import { addCommandVersion, commandVersion } from '../../local/versions/running.ts';
import { phasesOf, type Output } from '../output.ts';
import { rigSettings } from '../rig-settings.ts';
import type { StartPlan } from '../start-plan.ts';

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
