/** Tests the resolution of user packages and the translation of pip failures into error messages. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { MachineError, UsageError } from '../../../../src/domain/errors.ts';
import { buildImage } from '../../../../src/host/image/build.ts';
import { cacheDirectory, nodeImage } from '../../../../src/host/image/image.ts';
import { resolvePackages, explainPipFailure } from '../../../../src/host/image/packages.ts';
import { checkRequirements } from '../../../../src/host/image/provide.ts';
import { readRequirements } from '../../../../src/host/image/requirements-file.ts';
import { refuseUnsupported, warnOfUnsupported } from '../../../../src/host/image/unsupported.ts';
import { fetchWheels, pythonOf } from '../../../../src/host/image/wheels.ts';
import { skipUnless } from '../../../support/prerequisites.ts';

const notFound = (requirement: string, versions: string): string =>
  `ERROR: Could not find a version that satisfies the requirement ${requirement} (from versions: ${versions})\nERROR: ` +
  `No matching distribution found for ${requirement}\n`;

/** Error output in the format of pip 23.2 and later. */
const said = {
  'an unknown name': [notFound('nmupy', 'none'), false, UsageError, /nmupy: package not found in the index/],
  'no wheel': [notFound('pycrypto', 'none'), true, UsageError, /pycrypto: it is published without a wheel for Python 3\.13 on x86-64/],
  'an unknown version': [
    notFound('tabulate==99.9', '0.9.0, 0.10.0'),
    true,
    UsageError,
    /tabulate==99\.9: there is no such version.*; available: 0\.9\.0, 0\.10\.0/,
  ],
  'a conflict': [
    'ERROR: Cannot install tornado<5 because these package versions have conflicting dependencies.\nERROR: ResolutionImpossible: ' +
      'for help visit …\n',
    false,
    UsageError,
    /tornado<5: these conflict with each other or with the versions in the image/,
  ],
  'a line that is no requirement': [
    "ERROR: Invalid requirement: 'numpy pandas': Expected end or semicolon (from line 1 of r.txt)\n",
    false,
    UsageError,
    /pip rejected the file: Invalid requirement: 'numpy pandas': Expected end or semicolon$/,
  ],
  'an error of several lines': [
    "ERROR: Invalid requirement: 'numpy>=': Expected end or semicolon\n    numpy>=\n         ^ (from line 1 of /tmp/r.txt)\n",
    false,
    UsageError,
    /pip rejected the file: Invalid requirement: 'numpy>=': Expected end or semicolon$/,
  ],
  'no index': [
    `WARNING: Retrying (Retry(total=0, connect=None)) after connection broken by 'NewConnectionError(…)': ` +
      `/simple/tabulate/\n${notFound('tabulate', 'none')}`,
    false,
    MachineError,
    /cannot reach a Python package index/,
  ],
} as const;

for (const [what, [words, isThere, kind, sentence]] of Object.entries(said)) {
  test(`${what} is reported with a suggested fix`, () => {
    const error = explainPipFailure(words, isThere, 'full');
    assert.ok(error instanceof kind);
    assert.match(error.message, sentence);
    assert.match(error.next ?? '', /^[A-Z].*\.$/);
  });
}

const python = pythonOf(cacheDirectory());
const hasPip = spawnSync(python, ['-m', 'pip', '--version']).status === 0;

/** Writes a minimal wheel to the directory that serves as the package index. */
const makeWheel = `import sys, zipfile
folder, name, version, tag, needs = sys.argv[1:]
info = f'{name}-{version}.dist-info'
with zipfile.ZipFile(f'{folder}/{name}-{version}-{tag}.whl', 'w') as file:
    wants = f'Requires-Dist: {needs}\\n' if needs else ''
    file.writestr(f'{info}/METADATA', f'Metadata-Version: 2.1\\nName: {name}\\nVersion: {version}\\nProvides-Extra: more\\n{wants}')
    file.writestr(f'{info}/WHEEL', f'Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: {tag}\\n')
    file.writestr(f'{info}/RECORD', '')`;

describe('packages from a local directory', { skip: skipUnless(hasPip, 'pip is missing') }, () => {
  test('are locked with versions, hashes and dependencies, excluding packages already in the image', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'regent-packages-'));
    symlinkSync(join(cacheDirectory(), 'python'), join(folder, 'python'));
    const wheel = (...words: string[]): unknown => execFileSync(python, ['-c', makeWheel, folder, ...words]);
    wheel('ours', '1.5', 'py3-none-any', 'theirs>=2');
    wheel('theirs', '2.0', 'cp313-cp313-manylinux_2_17_x86_64', 'tornado');
    wheel('elsewhere', '1.0', 'cp312-cp312-win_amd64', '');
    const tornado =
      /^tornado==(\S+)/m.exec(readFileSync(join(import.meta.dirname, '../../../../image/requirements.txt'), 'utf8'))?.[1] ?? '';
    wheel('tornado', tornado, 'py3-none-any', '');
    wheel('tornado', '99.0', 'py3-none-any', '');
    const before = { ...process.env };
    Object.assign(process.env, { PIP_NO_INDEX: '1', PIP_FIND_LINKS: folder, PIP_CONFIG_FILE: '/dev/null' });
    try {
      const target = join(folder, 'locked/list.txt');
      await resolvePackages(folder, { kind: 'minimal', requirements: '# mine\nours\n' }, target);
      const lines = readFileSync(target, 'utf8').trim().split('\n');
      assert.deepEqual(
        lines.map((line) => /^(\S+) --hash=sha256:[0-9a-f]{64}$/.exec(line)?.[1]),
        ['ours==1.5', 'theirs==2.0'],
      );
      await assert.rejects(resolvePackages(folder, { kind: 'minimal', requirements: 'elsewhere' }, target), UsageError);

      wheel('modern', '1.0', 'cp313-cp313-manylinux_2_34_x86_64', 'theirs; python_version >= "3.13" and extra == "more"');
      wheel('theirs', '3.0', 'py3-none-any', '');
      const marked = 'modern[more]; python_full_version >= "3.13.1"\nelsewhere; python_version < "3.13" or sys_platform == "win32"\n';
      const resolve = async (text: string): Promise<string> => {
        writeFileSync(join(folder, 'r.txt'), text);
        await resolvePackages(folder, { kind: 'minimal', requirements: readRequirements(join(folder, 'r.txt'), 'test') }, target);
        return readFileSync(target, 'utf8');
      };
      writeFileSync(join(folder, 'base.txt'), marked);
      writeFileSync(join(folder, 'c.txt'), 'theirs<3\nours==1.5\n');
      const lock = await resolve('-r base.txt\n-c c.txt\n');
      assert.deepEqual(lock.match(/^\S+/gm), ['modern==1.0', 'theirs==2.0']);
      assert.equal(readdirSync(await fetchWheels(folder, [target])).filter((file) => file.endsWith('.whl')).length, 2);
      const hashed = lock.split('\n')[0] ?? '';
      assert.equal(await resolve(hashed.replace(' ', ' \\\n  ')), `${hashed}\n`);
      await assert.rejects(resolve(hashed.replace(/:.*/, `:${'0'.repeat(64)}`)), /modern==1\.0: the wheel does not match its --hash/);

      writeFileSync(target, 'kept');
      await assert.rejects(
        resolvePackages(folder, { kind: 'minimal', requirements: 'tornado==99.0' }, target),
        /conflict with each other|no such version/,
      );
      assert.equal(readFileSync(target, 'utf8'), 'kept');
    } finally {
      for (const name of ['PIP_NO_INDEX', 'PIP_FIND_LINKS', 'PIP_CONFIG_FILE']) {
        if (before[name] === undefined) delete process.env[name];
        else process.env[name] = before[name];
      }
      rmSync(folder, { recursive: true });
    }
  });

  test('are refused if they cannot work in a cluster, also as a dependency, unless the cluster already has them', async (t) => {
    const cache = mkdtempSync(join(tmpdir(), 'regent-packages-'));
    t.after(() => rmSync(cache, { recursive: true }));
    symlinkSync(join(cacheDirectory(), 'python'), join(cache, 'python'));
    execFileSync(python, ['-c', makeWheel, cache, 'jupyter_server_ydoc', '1.0', 'py3-none-any', '']);
    execFileSync(python, ['-c', makeWheel, cache, 'chat', '1.0', 'py3-none-any', 'jupyter-server-ydoc']);
    const packages = (list: string, previous?: string) => {
      const local = `--no-index\n--find-links ${cache}\n`;
      return { kind: 'minimal', requirements: local + list, ...(previous !== undefined && { previous: local + previous }) } as const;
    };
    const build = (list: string): Promise<unknown> => buildImage(cache, () => undefined, packages(list));
    const check = (list: string, previous?: string): Promise<void> => checkRequirements(cache, packages(list, previous), () => undefined);
    await assert.rejects(check('chat>=1'), /which one of the listed packages requires, cannot work/);
    await assert.rejects(check('chat==2.0'), /chat==2\.0: there is no such version/);
    await check('chat>=1', 'jupyter-server-ydoc');

    await assert.rejects(build('Jupyter.Server_ydoc'), {
      code: 'REGENT_USAGE',
      message: /^--requirements: jupyter-server-ydoc cannot work in a cluster: real-time collaboration/,
    });
    await assert.rejects(build('chat'), /jupyter-server-ydoc, which one of the listed packages requires, cannot work/);

    const { addedLock } = nodeImage(cache, packages('chat'));
    // The second one has never been resolved in this cache.
    for (const previous of ['chat', 'chat==1.0']) {
      await refuseUnsupported(cache, packages('chat', previous), addedLock);
      const warnings: string[] = [];
      warnOfUnsupported(cache, packages('chat', previous), (line) => warnings.push(line));
      assert.match(warnings.join(), /^jupyter-server-ydoc is disabled/);
    }
    await assert.rejects(refuseUnsupported(cache, packages('chat', 'gone'), addedLock), /cannot work in a cluster/);
  });
});
