/** Cases of notebook.test.ts: languages, the time zone, what packages install for JupyterLab, and the debugger. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { test } from 'node:test';
import { until } from '../../support/deadline.ts';

export const timezone = 'Asia/Calcutta';

interface Container {
  readonly api: <T>(method: string, path: string, body?: object) => Promise<T>;
  /** Runs a cell in a new kernel. */
  readonly run: (code: string) => Promise<string>;
  readonly inside: (command: string) => string;
  /** The command that logs in as the notebook user. */
  readonly ssh: string;
  readonly channelsUrl: (kernelId: string) => string;
}

interface Message {
  readonly msg_type: string;
  readonly parent_header: { readonly msg_id?: string };
  readonly content: { readonly event?: string; readonly body?: { readonly sourcePath?: string } };
}

const themes = '@jupyterlab/apputils-extension:themes';

/** A language pack that also has default settings, and the image's `packaging` under a higher version. */
const installWheels = `import json, packaging, pathlib, io, zipfile
from babel.messages import Catalog, mofile
def wheel(name, files):
    info = f'{name}-99.dist-info'
    files |= {'@/METADATA': f'Metadata-Version: 2.1\\nName: {name}\\nVersion: 99\\n', '@/RECORD': '',
              '@/WHEEL': 'Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n'}
    with zipfile.ZipFile(f'/tmp/{name}-99-py3-none-any.whl', 'w') as archive:
        for path, data in files.items(): archive.writestr(path.replace('@', info), data)
pack, catalog, compiled = 'jupyterlab_language_pack_zh_CN', Catalog('zh_CN'), io.BytesIO()
catalog.add('Theme', '主题', context='schema'); mofile.write_mo(compiled, catalog)
wheel(pack, {
    '@/entry_points.txt': f'[jupyterlab.languagepack]\\nzh_CN = {pack}\\n',
    f'{pack}/__init__.py': 'import os; os._exit(1)',
    f'{pack}/locale/zh_CN/LC_MESSAGES/jupyterlab.json': json.dumps({'File': ['文件']}),
    f'{pack}/locale/zh_CN/LC_MESSAGES/jupyterlab.mo': compiled.getvalue(),
    f'{pack}-99.data/data/share/jupyter/lab/settings/overrides.d/broken.json': '{',
    f'{pack}-99.data/data/share/jupyter/lab/settings/overrides.d/ours.json': json.dumps({'${themes}': {'theme': 'Ours'}}),
})
source = pathlib.Path(packaging.__file__).parent
wheel('packaging', {str(path.relative_to(source.parent)): path.read_bytes() for path in source.rglob('*.py')})
%pip install -U --no-index --find-links /tmp packaging {pack}`;

export function environmentCases({ api, run, inside, ssh, channelsUrl }: Container): void {
  test("a kernel has the time zone, locales and nbconvert's templates, and a login has the time zone", async () => {
    const code = `import babel.numbers, locale, nbconvert, nbformat, time
print(time.strftime('%z'), babel.numbers.format_decimal(1234.5, locale='de_DE'))
for name in 'en_US', 'ru_RU', 'zh_CN':
    locale.setlocale(locale.LC_ALL, f'{name}.UTF-8')
    print(time.strftime('%A', time.gmtime(0)), *sorted('Ba', key=locale.strxfrm))
print(nbconvert.HTMLExporter().from_notebook_node(nbformat.v4.new_notebook())[0].split()[0])`;
    assert.equal(await run(code), '+0530 1.234,5\nThursday a B\nЧетверг a B\n星期四 a B\n<!DOCTYPE');
    assert.equal(inside(`${ssh} date +%z 2>/dev/null`), '+0530\n');
  });

  test("pip upgrades a dependency of JupyterLab without an error, and a package's translations and settings apply at once", async () => {
    const output = await run(installWheels);
    assert.match(output, /Successfully installed .*packaging-99/);
    assert.doesNotMatch(output, /ERROR/);
    const languages = await api<{ data: Record<string, { nativeName: string }> }>('GET', '/lab/api/translations');
    assert.match(languages.data['zh_CN']?.nativeName ?? '', /中文/);
    assert.deepEqual((await api<{ data: object }>('GET', '/lab/api/translations/zh_CN')).data, { jupyterlab: { File: ['文件'] } });
    await api('PUT', '/lab/api/settings/@jupyterlab/translation-extension:plugin', { raw: '{"locale": "zh_CN"}' });
    type Schema = { title: string; properties: { theme: { default: string } } };
    const { schema } = await api<{ schema: Schema }>('GET', `/lab/api/settings/${themes}`);
    assert.deepEqual([schema.title, schema.properties.theme.default], ['主题', 'Ours']);
  });

  test('a kernel that waits at a breakpoint is saved for a move', async (t) => {
    const { id } = await api<{ id: string }>('POST', '/api/kernels');
    const socket = new WebSocket(channelsUrl(id));
    t.after(async () => {
      socket.close();
      await api('DELETE', `/api/kernels/${id}`);
    });
    const received: Message[] = [];
    socket.onmessage = ({ data }) => received.push(JSON.parse(String(data)) as Message);
    await once(socket, 'open');
    const send = (channel: string, msg_type: string, content: object): string => {
      const header = { msg_id: randomUUID(), msg_type, session: 'debugger', version: '5.3' };
      socket.send(JSON.stringify({ channel, header, parent_header: {}, metadata: {}, content }));
      return header.msg_id;
    };
    const debug = (command: string, given: object = {}): Promise<Message> => {
      const request = send('control', 'debug_request', { type: 'request', seq: 1, command, arguments: given });
      return until(
        command,
        () => received.find((each) => each.msg_type === 'debug_reply' && each.parent_header.msg_id === request) ?? null,
      );
    };

    const code = 'data = [1]\ndata.append(2)';
    await debug('initialize', { adapterID: 'python', pathFormat: 'path', linesStartAt1: true });
    await debug('attach');
    const path = (await debug('dumpCell', { code })).content.body?.sourcePath;
    await debug('setBreakpoints', { source: { path }, breakpoints: [{ line: 2 }] });
    await debug('configurationDone');
    send('shell', 'execute_request', { code, silent: false });
    await until('the cell has stopped', () => received.some(({ content }) => content.event === 'stopped'));
    const report = inside('/usr/lib/regent/kernels save 60');
    assert.ok((JSON.parse(report) as { saved: string[] }).saved.includes(id), report);
  });
}
