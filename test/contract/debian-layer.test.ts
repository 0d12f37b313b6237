/** The layer of `debian-packages`, built from Debian's archive. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { existsSync, mkdtempDisposableSync, mkdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildDebianLayer } from '../../src/host/image/debian-layer.ts';
import { nodeImage } from '../../src/host/image/image.ts';
import { command } from '../../src/util/process.ts';
import { slow } from '../support/tags.ts';
import { callOnHost, restrictMount } from './image/build-host.ts';
import { noNode } from './ports/real-node.ts';

test(
  'a Debian package runs on the base with its libraries, even if built in a noexec cache, and an unknown one is refused by name',
  slow,
  async (t) => {
    if (noNode !== false) return t.skip(noNode);
    using cache = mkdtempDisposableSync(join(tmpdir(), 'regent-debian-'));
    const [layer, root] = [join(cache.path, 'layer.tar'), join(cache.path, 'root')];
    const { basePath } = nodeImage();
    await assert.rejects(buildDebianLayer(cache.path, basePath, ['jq', 'regent-no-such'], layer), /has no package "regent-no-such"/);
    assert.equal(existsSync(layer), false);

    const call = `module.buildDebianLayer(...${JSON.stringify([cache.path, basePath, ['jq'], layer])})`;
    const { ok, output } = await callOnHost({ setup: restrictMount(cache.path) }, 'debian-layer.ts', call);
    assert.ok(ok, output);
    assert.doesNotMatch(await command('tar', ['-tf', layer]), /ssh_host_|\.deb$|usr\/bin\/bash$|policy-rc\.d$/m);
    mkdirSync(root);
    for (const tar of [basePath, layer]) await command('tar', ['-xf', tar, '-C', root, '--exclude=./opt'], { timeoutMs: 300_000 });
    assert.equal((await command('chroot', [root, 'jq', '-n', '6 * 7'])).trim(), '42');
  },
);
