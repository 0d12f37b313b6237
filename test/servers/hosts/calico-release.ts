/** Packs programs into archives with the layouts of Calico's releases. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';

export type Entries = Readonly<Record<string, string | Buffer | { readonly link: string }>>;

export const sha256 = (data: Buffer): string => createHash('sha256').update(data).digest('hex');

export function tarOf(entries: Entries, ...options: readonly string[]): Buffer {
  const folder = mkdtempSync(join(tmpdir(), 'regent-tar-'));
  try {
    for (const [name, entry] of Object.entries(entries)) {
      const path = join(folder, name);
      mkdirSync(dirname(path), { recursive: true });
      if (typeof entry === 'object' && 'link' in entry) symlinkSync(entry.link, path);
      else writeFileSync(path, entry, { mode: 0o755 });
    }
    const tops = new Set(Object.keys(entries).map((name) => name.replace(/\/.*/, '')));
    return execFileSync('tar', ['--create', '--directory', folder, ...options, ...tops], { maxBuffer: Infinity });
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** What `docker save` writes: up to Docker 24, since 25, or with containerd's image store, which keeps layers compressed. */
export function savedImage(layers: readonly Entries[], format: 'legacy' | 'oci' | 'oci-gzip'): Buffer {
  const blobs = layers.map((layer) => {
    const data = format === 'oci-gzip' ? gzipSync(tarOf(layer)) : tarOf(layer);
    return [format === 'legacy' ? `${sha256(data)}/layer.tar` : `blobs/sha256/${sha256(data)}`, data] as const;
  });
  return tarOf({ ...Object.fromEntries(blobs), 'manifest.json': JSON.stringify([{ Layers: blobs.map(([name]) => name) }]) });
}

export function releaseOf(version: string, entries: Entries, ...options: readonly string[]): Buffer {
  const all = Object.entries({ 'manifests/calico.yaml': 'kind: List\n', 'bin/calico-bpf': 'other', ...entries });
  return gzipSync(tarOf(Object.fromEntries(all.map(([name, entry]) => [`release-v${version}/${name}`, entry])), ...options), { level: 1 });
}

/** The files of 3.31 and 3.32. */
export const separatePrograms = (plugin: string | Buffer, node: string | Buffer, format: 'legacy' | 'oci' = 'oci'): Entries => ({
  'bin/cni/amd64/calico': plugin,
  'bin/cni/amd64/calico-ipam': { link: './calico' },
  'bin/cni/arm64/calico': 'another architecture',
  'images/calico-typha.tar': savedImage([{ 'code/calico-typha': 'other' }], format),
  'images/calico-node.tar': savedImage([{ bin: { link: 'usr/bin' }, 'usr/bin/calico-node': node }], format),
});

/** A `calico-node` that carries a build of Felix alone, and unpacks it on first use. */
function asCalicoNode(felix: Buffer): Buffer {
  const script = `#!/bin/sh -e
[ -x "$0.felix" ] || { tail -n +4 "$0" >"$0.$$"; chmod +x "$0.$$"; mv "$0.$$" "$0.felix"; }
case $1 in -felix) exec "$0.felix" ;; -v) exec "$0.felix" --version ;; *) exit 2 ;; esac
`;
  return Buffer.concat([Buffer.from(script), felix]);
}

/** Writes a release of the `calico` and the `calico-node` or `calico-felix` in a folder. `null` if the folder has other contents. */
export function packBuild(folder: string, destination: string): string | null {
  const read = (name: string): Buffer | null => (existsSync(join(folder, name)) ? readFileSync(join(folder, name)) : null);
  const [plugin, felix] = [read('calico'), read('calico-felix')];
  const node = read('calico-node') ?? (felix && asCalicoNode(felix));
  if (plugin === null || node === null) return null;
  const path = join(destination, 'release-v3.32.0.tgz');
  mkdirSync(destination, { recursive: true });
  writeFileSync(path, releaseOf('3.32.0', separatePrograms(plugin, node)));
  return path;
}
