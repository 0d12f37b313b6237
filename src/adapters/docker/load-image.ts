/**
 * Loads an image archive into a Docker that is in use. `docker load` first copies the whole archive to its disk, which delays the writes of
 * etcd and the share. A new image usually differs only in its top layers, so the others are left out.
 */

/** Runs a program, and resolves to its output. */
type Run = (program: string, args: readonly string[], options?: { readonly timeoutMs: number }) => Promise<string>;

const slowStep = { timeoutMs: 600_000 };
/** The archive may set the mode of the folder that it is extracted to, so that folder is inside the private one. */
const loadWithout = `set -euo pipefail
  archive=$1 excluded=$2 && shift 2
  folder=$(mktemp --directory /var/tmp/regent-layers-XXXXXX)
  trap 'rm -rf "$folder"' EXIT
  tar --extract --file "$archive" --directory "$folder" --one-top-level=image --exclude-from=- <<<"$excluded"
  tar --create --directory "$folder/image" . | docker "$@" load --quiet`;

/** @param engine the options of `docker` that select the engine */
export async function loadImage(run: Run, engine: readonly string[], archive: string): Promise<void> {
  // Docker's containerd image store needs every layer, and a user's archive may have another layout.
  if (await loadNewLayers(run, engine, archive).catch(() => false)) return;
  await run('docker', [...engine, 'load', '--quiet', '--input', archive], slowStep);
}

/** Resolves to false, without loading anything, if all layers are new. */
async function loadNewLayers(run: Run, engine: readonly string[], archive: string): Promise<boolean> {
  const known = await knownLayers(run, engine, archive);
  if (known.length === 0) return false;
  await run('bash', ['--norc', '-c', loadWithout, 'bash', archive, known.join('\n'), ...engine], slowStep);
  return true;
}

/** The paths of the archive's lowest layers, as far as a loaded image begins with the same ones. */
async function knownLayers(run: Run, engine: readonly string[], archive: string): Promise<readonly string[]> {
  const ids = (await run('docker', [...engine, 'image', 'ls', '--quiet'])).match(/\w+/g);
  if (ids === null) return [];
  const read = async <T>(path: string): Promise<T> => JSON.parse(await run('tar', ['-xOf', archive, '--', path])) as T;
  const [manifest] = await read<[{ Config: string; Layers: readonly string[] }]>('manifest.json');
  const { rootfs } = await read<{ rootfs: { diff_ids: readonly string[] } }>(manifest.Config);
  const images = JSON.parse(await run('docker', [...engine, 'image', 'inspect', ...ids])) as { RootFS: { Layers?: readonly string[] } }[];
  const isLoaded = (chain: readonly string[]): boolean => images.some(({ RootFS }) => chain.every((id, k) => RootFS.Layers?.[k] === id));
  return manifest.Layers.filter((_, k) => isLoaded(rootfs.diff_ids.slice(0, k + 1)));
}
