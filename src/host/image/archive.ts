/**
 * Plans an image archive in the layout of `docker save` up to Docker 24, which both Docker and Mesos can read. `docker load` reads
 * `manifest.json`. Mesos reads `repositories`, and then `json` and `layer.tar` in each layer's folder, from the top layer down
 * (provisioner/docker/image_tar_puller.cpp).
 */
import { createHash } from 'node:crypto';

/** The layout's version. It is part of the image's hash, so a change rebuilds the archive. */
export const archiveLayout = 2;

export interface ArchivePlan {
  /** The path of each layer's tar in the archive, lowest layer first. */
  readonly layers: readonly string[];
  /** All other files, by path. */
  readonly texts: Readonly<Record<string, string>>;
}

interface Image {
  /** `repository:tag` */
  readonly tag: string;
  /** SHA-256 of each layer's tar, in hexadecimal, lowest first. */
  readonly digests: readonly string[];
  /** The `config` object of Docker's image specification. */
  readonly config: object;
  readonly created: string;
}

export function planArchive({ tag, digests, config, created }: Image): ArchivePlan {
  const common = { architecture: 'amd64', os: 'linux', created };
  const configText = JSON.stringify({
    ...common,
    config,
    rootfs: { type: 'layers', diff_ids: digests.map((digest) => `sha256:${digest}`) },
  });
  const texts: Record<string, string> = {};
  // A Mesos agent caches layers by id forever. An id therefore covers its layer and all lower ones, and the top id also covers the config.
  const ids: string[] = [];
  for (const [k, digest] of digests.entries()) {
    const isTop = k === digests.length - 1;
    const parent = ids.at(-1);
    const id = sha256([parent ?? '', digest, ...(isTop ? [JSON.stringify(config)] : [])].join('\n'));
    ids.push(id);
    texts[`${id}/VERSION`] = '1.0';
    texts[`${id}/json`] = JSON.stringify({ id, ...(parent === undefined ? {} : { parent }), ...common, ...(isTop ? { config } : {}) });
  }
  const layers = ids.map((id) => `${id}/layer.tar`);
  const configName = `${sha256(configText)}.json`;
  const [repository = tag, version = 'latest'] = tag.split(':');
  texts[configName] = configText;
  texts['manifest.json'] = JSON.stringify([{ Config: configName, RepoTags: [tag], Layers: layers }]);
  texts['repositories'] = JSON.stringify({ [repository]: { [version]: ids.at(-1) } });
  return { layers, texts };
}

function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
