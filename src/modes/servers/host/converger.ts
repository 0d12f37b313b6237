/** Applies and removes a part on this host. After an interruption at any point, the ledger shows what is still due. */
import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { installFile, syncFolder } from '../../../util/files.ts';
import type { HookContext, Part } from '../part.ts';
import type { Difference } from './difference.ts';
import { readLedger, writeLedger, type Fingerprints } from './ledger.ts';
import { Systemd } from './systemd.ts';

/** Writes the files and runs `prepare`, but starts nothing. */
export async function installPart(part: Part, context: HookContext, { paths, toWrite, units, obsolete }: Difference): Promise<void> {
  await stopUnits(part.name, context, Object.keys(obsolete.units));
  await deleteFiles(part.name, context, obsolete.files);
  const due = units.map(({ name, action, isOutdated, wanted }): [string, Fingerprints] => [
    name,
    { restart: isOutdated ? '' : wanted.restart, reload: action === 'reload' ? '' : wanted.reload },
  ]);
  writeLedger(context.paths, part.name, { files: paths, units: Object.fromEntries(due) });
  for (const { path, content, mode } of toWrite) installFile(path, content, mode);
  if (units.some(({ isOutdated }) => isOutdated) || toWrite.some(({ path }) => path.startsWith(context.paths.units)))
    await new Systemd(context.run).reloadUnitFiles();
  await part.prepare?.(context);
}

export async function startPart(part: Part, context: HookContext, { paths, units }: Difference): Promise<void> {
  const systemd = new Systemd(context.run);
  for (const { name, action, needsEnabling, isOutdated, wanted } of units) {
    if (needsEnabling) {
      await systemd.control('enable', name);
      for (const folder of globSync(join(context.paths.units, '*.wants'))) syncFolder(folder);
    }
    // Restart an outdated unit even if it is inactive, because it may be starting with its earlier definition.
    if (action !== null) await systemd.control(isOutdated ? 'restart' : action, name);
    writeLedger(context.paths, part.name, { files: paths, units: { ...readLedger(context.paths)[part.name]?.units, [name]: wanted } });
  }
}

/** Does nothing unless the part is installed. */
export async function removePart({ name, remove }: Pick<Part, 'name' | 'remove'>, context: HookContext): Promise<void> {
  const installed = readLedger(context.paths)[name];
  if (installed === undefined) return;
  await stopUnits(name, context, Object.keys(installed.units));
  await remove?.(context);
  await deleteFiles(name, context, installed.files);
  writeLedger(context.paths, name, undefined);
  context.report('remove');
}

/** Whether another part also owns the file. An upgrade may move a file or a unit to another part. */
function isShared(part: string, { paths }: HookContext, path: string): boolean {
  return Object.entries(readLedger(paths)).some(([other, { files }]) => other !== part && files.includes(path));
}

async function stopUnits(part: string, context: HookContext, units: readonly string[]): Promise<void> {
  const systemd = new Systemd(context.run);
  const own = units.filter((unit) => !isShared(part, context, join(context.paths.units, unit)));
  for (const [name, { isLoaded, isActive, isEnabled }] of await systemd.states(own.toReversed())) {
    if (isEnabled) await systemd.control('disable', name);
    if (isLoaded || isActive) await systemd.control('stop', name);
    // Fails for a unit that systemd has already unloaded.
    await context.run('systemctl', ['reset-failed', name]).catch(() => undefined);
  }
}

async function deleteFiles(part: string, context: HookContext, files: readonly string[]): Promise<void> {
  for (const path of files) if (!isShared(part, context, path)) rmSync(path, { force: true });
  if (files.some((path) => path.startsWith(context.paths.units))) await new Systemd(context.run).reloadUnitFiles();
}
