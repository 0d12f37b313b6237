/** Compares what a part declares with what its host has. Changes nothing. */
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { withOldPaths } from '../../../host/versions/paths-0.8.0.ts';
import type { HookContext, HostFile, Part, Unit } from '../part.ts';
import { readLedger, type Fingerprints, type LedgerEntry } from './ledger.ts';
import { Systemd } from './systemd.ts';

export interface UnitDifference {
  readonly name: string;
  readonly action: 'start' | 'restart' | 'reload' | null;
  readonly needsEnabling: boolean;
  /** Whether systemd may know an earlier definition, or a process may have read earlier files. */
  readonly isOutdated: boolean;
  readonly wanted: Fingerprints;
}

export interface Difference {
  /** All files of the part, including unit files. */
  readonly paths: readonly string[];
  readonly toWrite: readonly HostFile[];
  readonly units: readonly UnitDifference[];
  readonly obsolete: LedgerEntry;
}

export async function differenceOf(part: Part, context: HookContext): Promise<Difference> {
  const { files: ownFiles = [], units = [] } = part.resources(context);
  const pathOf = ({ name }: Unit): string => join(context.paths.units, name);
  const files = [...ownFiles, ...units.map((unit) => ({ path: pathOf(unit), content: unit.text, mode: 0o644 }))];
  const paths = files.map(({ path }) => path);
  const changed = files.filter((file) => !hasContent(file)).map(({ path }) => path);
  // A file that differs only in the paths of Regent's programs is rewritten, but its unit keeps running.
  const asBefore = files.map((file) => (typeof file.content === 'string' ? { ...file, content: withOldPaths(file.content) } : file));
  const outdated = asBefore.filter((file) => changed.includes(file.path) && !hasContent(file)).map(({ path }) => path);
  const installed = readLedger(context.paths)[part.name] ?? { files: [], units: {} };
  const states = await new Systemd(context.run).states(units.map(({ name }) => name));

  const fingerprint = (inputs: readonly string[], among: readonly HostFile[] = files): string =>
    inputs
      .reduce((hash, input) => hash.update(among.find(({ path }) => path === input)?.content ?? input).update('\0'), createHash('sha256'))
      .digest('hex');

  const compare = (unit: Unit): UnitDifference => {
    const { name, text, restartOn = [], reloadOn = [] } = unit;
    const inputs = { restart: [pathOf(unit), ...restartOn], reload: reloadOn };
    const wanted = { restart: fingerprint(inputs.restart), reload: fingerprint(inputs.reload) };
    const due = (['restart', 'reload'] as const).find(
      (kind) =>
        ![wanted[kind], fingerprint(inputs[kind], asBefore)].includes(installed.units[name]?.[kind] ?? '') ||
        inputs[kind].some((input) => outdated.includes(input)),
    );
    const state = /^WantedBy=/m.test(text) ? states.get(name) : undefined;
    const action = state === undefined ? null : state.isActive ? (due ?? null) : 'start';
    return { name, action, needsEnabling: state?.isEnabled === false, isOutdated: due === 'restart', wanted };
  };

  return {
    paths,
    toWrite: files.filter((file) => changed.includes(file.path) || (statSync(file.path).mode & 0o7777) !== (file.mode ?? 0o600)),
    units: units.map(compare),
    obsolete: {
      files: installed.files.filter((path) => !paths.includes(path)),
      units: Object.fromEntries(Object.entries(installed.units).filter(([name]) => !units.some((unit) => unit.name === name))),
    },
  };
}

function hasContent({ path, content }: HostFile): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === true && readFileSync(path).equals(Buffer.from(content));
}

/** Whether applying it interrupts a service. */
export function isDisruptive({ units, obsolete }: Difference): boolean {
  return units.some(({ action }) => action === 'restart') || Object.keys(obsolete.units).length > 0;
}

export function describeDifference({ toWrite, units, obsolete }: Difference): readonly string[] {
  return [
    ...obsolete.files.map((path) => `remove ${path}`),
    ...toWrite.map(({ path }) => `write ${path}`),
    ...units.flatMap(({ name, action, needsEnabling }) => (action === null && !needsEnabling ? [] : `${action ?? 'enable'} ${name}`)),
  ];
}

/** A shorter description for a plan. It omits file writes if a unit starts, restarts or reloads anyway. */
export function summarizeDifference(difference: Difference): readonly string[] {
  return describeDifference(difference.units.some(({ action }) => action !== null) ? { ...difference, toWrite: [] } : difference);
}
