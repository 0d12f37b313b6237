/**
 * Takes Felix and the CNI plugin out of Calico's release archive, `release-vX.Y.Z.tgz`. Felix is only in a saved container image there.
 * tar writes members to its standard output alone, so no name or link in an archive decides where a file goes.
 */
import { spawn } from 'node:child_process';
import { closeSync, fchmodSync, fstatSync, fsyncSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { attempt } from '../../util/attempt.ts';
import { exitOf, resultOf, type CommandResult } from '../../util/process.ts';

interface Archive {
  readonly path: string;
  readonly members: readonly string[];
}

/** The user's TAR_OPTIONS and locale must not apply. */
const env = { PATH: process.env['PATH'] };
const tarArguments = (path: string, ...args: readonly string[]): string[] => [
  '--force-local',
  '--absolute-names',
  `--file=${path}`,
  ...args,
];

function requireSuccess({ exitCode, stderr }: Omit<CommandResult, 'stdout'>): void {
  if (exitCode !== 0) throw new Error(`not a complete tar archive (${stderr.trim().split('\n', 1).join()})`);
}

async function open(path: string): Promise<Archive> {
  const result = await resultOf(spawn('tar', tarArguments(path, '--list'), { env }), { timeoutMs: Infinity });
  requireSuccess(result);
  const members = result.stdout.split('\n');
  const outside = members.find((member) => /^\/|(^|\/)\.\.(\/|$)/.test(member));
  if (outside !== undefined) throw new Error(`the path "${outside}" leaves the archive`);
  return { path, members };
}

async function extract({ path, members }: Archive, member: string, target: string): Promise<void> {
  if (members.filter((each) => each === member).length !== 1) throw new Error(`expected exactly one "${member}"`);
  mkdirSync(dirname(target), { recursive: true });
  const file = openSync(target, 'w');
  try {
    const args = tarArguments(path, '--extract', '--to-stdout', '--', member);
    requireSuccess(await exitOf(spawn('tar', args, { env, stdio: ['ignore', file, 'pipe'] })));
    if (fstatSync(file).size === 0) throw new Error(`"${member}" is empty or a link`);
    fchmodSync(file, 0o755);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

/** Extracts the first of the programs that the image has, by name and target. Reads both layouts of `docker save`. */
async function extractFromImage(
  release: Archive,
  member: string,
  targets: Readonly<Record<string, string>>,
  scratch: string,
): Promise<void> {
  const [imageFile, manifestFile, layerFile] = [join(scratch, 'image'), join(scratch, 'manifest'), join(scratch, 'layer')];
  await extract(release, member, imageFile);
  const image = await open(imageFile);
  await extract(image, 'manifest.json', manifestFile);
  const layers = attempt(() => (JSON.parse(readFileSync(manifestFile, 'utf8')) as [{ Layers: string[] }])[0].Layers.toReversed());
  for (const name of layers ?? []) {
    await extract(image, name, layerFile);
    const layer = await open(layerFile);
    for (const [program, target] of Object.entries(targets)) {
      const found = layer.members.find((each) => each.replace(/^(\.\/)?(usr\/)?/, '') === `bin/${program}`);
      if (found !== undefined) return extract(layer, found, target);
    }
  }
  throw new Error(`"${member}" has no program ${Object.keys(targets).join(' or ')}`);
}

/**
 * Fills `folder` in a layout that `findProgram` knows. Calico 3.31 and 3.32 have `calico-node` and a separate plugin. 3.33 has one program,
 * `calico`, in two builds: the node image's links libraries, and the static one serves as the plugin.
 *
 * @param scratch an existing folder for temporary files
 * @throws an error whose message says what is wrong with the archive
 */
export async function unpackCalicoRelease(path: string, folder: string, scratch: string): Promise<void> {
  const release = await open(path);
  const find = (name: string): string | undefined => release.members.find((member) => member.replace(/^(\.\/)?[\w.+-]+\//, '') === name);
  const [node, plugin, combined] = ['images/calico-node.tar', 'bin/cni/amd64/calico', 'images/calico.tar'].map(find);
  if (node === undefined) throw new Error("no images/calico-node.tar, so it is not Calico's release archive");
  if (plugin !== undefined) await extract(release, plugin, join(folder, 'calico'));
  else if (combined !== undefined) await extractFromImage(release, combined, { calico: join(folder, 'calico') }, scratch);
  else throw new Error('no CNI plugin for x86-64: neither bin/cni/amd64/calico nor images/calico.tar');
  await extractFromImage(release, node, { 'calico-node': join(folder, 'calico-node'), calico: join(folder, 'node/calico') }, scratch);
}
