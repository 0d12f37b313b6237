import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cp, mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { MachineError } from '../../../src/domain/errors.ts';
import { cacheDirectory, nodeImage, rootfsDirectory } from '../../../src/host/image/image.ts';
import { installWheel } from '../../../src/host/image/own-wheel.ts';
import { inTemporaryFolder } from '../../../src/host/image/steps.ts';
import { command } from '../../../src/util/process.ts';
import { slow } from '../../support/tags.ts';

const limits = { timeoutMs: 300_000 };
const manager = './opt/jupyter/lib/python3.13/site-packages/jupyter_client/manager.py';

test('a renamed upstream method fails the image build, with a message that names it and its user', slow, () =>
  inTemporaryFolder(cacheDirectory(), async (folder) => {
    const [base, layer] = [join(folder, 'base.tar'), join(folder, 'rootfs')];
    await cp(nodeImage().basePath, base);
    await cp(rootfsDirectory, layer, { recursive: true, verbatimSymlinks: true });
    const source = await command('tar', ['--extract', '--to-stdout', '--file', base, manager], limits);
    await mkdir(dirname(join(folder, manager)), { recursive: true });
    await writeFile(join(folder, manager), source.replaceAll('_connect_control_socket', '_open_control_socket'));
    // The appended file replaces the original, and the empty one invalidates its bytecode.
    const bytecode = manager.replace('manager.py', '__pycache__/manager.cpython-313.pyc');
    await mkdir(dirname(join(folder, bytecode)));
    await writeFile(join(folder, bytecode), '');
    await command('tar', ['--append', '--file', base, '--directory', folder, manager, bytecode], limits);

    await assert.rejects(installWheel(base, layer, folder), (error) => {
      assert.ok(error instanceof MachineError, String(error));
      assert.deepEqual(error.message.split('\n'), [
        'cannot build the node image: its Python packages lack what Regent relies on',
        '  regent_jupyter.kernels.server.kernels: KernelManager overrides _connect_control_socket, ' +
          'which jupyter_server.services.kernels.kernelmanager:ServerKernelManager does not have',
      ]);
      return true;
    });
  }),
);
