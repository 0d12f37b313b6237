/** Lists a file's versions or a folder's deleted files, beside the differences of the selected one. */
import { showErrorMessage } from '@jupyterlab/apputils';
import { PathExt } from '@jupyterlab/coreutils';
import type { Contents } from '@jupyterlab/services';
import { historyIcon } from '@jupyterlab/ui-components';
import { Widget } from '@lumino/widgets';
import { purgeHistory, purgeVersion, type Restorer } from './actions.ts';
import { compare, listVersions, type Version } from './api.ts';

const kindLabels = { save: 'Saved', checkpoint: 'Checkpoint', deleted: 'Deleted' };
const lineTags: Readonly<Record<string, 'ins' | 'del' | 'small'>> = { '+': 'ins', '-': 'del', '@': 'small' };

export class VersionsPanel extends Widget {
  path: string;
  readonly #isFolder: boolean;
  readonly #list = element('select', { size: 2, ariaLabel: 'Versions', className: 'regent-versions-list' });
  readonly #against = element('select', { ariaLabel: 'Compare with' });
  readonly #controls = element('fieldset', {});
  readonly #versionControls = element('fieldset', { disabled: true });
  readonly #diff = element('pre', { tabIndex: 0, className: 'regent-versions-diff' });
  #versions: readonly Version[] = [];
  /** Responses can arrive out of order, and only that to the latest request is shown. */
  readonly #requests = { list: 0, diff: 0 };

  constructor(path: string, isFolder: boolean, restorer: Restorer, contents: Contents.IManager) {
    super();
    this.path = path;
    this.#isFolder = isFolder;
    this.addClass('regent-versions');
    this.title.icon = historyIcon;
    this.#setTitle();
    const onSelected = (action: (version: Version) => Promise<void>) => async () => this.#selected && action(this.#selected);
    const actions = {
      Restore: onSelected((version) => restorer.restore(version)),
      'Restore As…': onSelected((version) => restorer.restoreAs(version)),
      'Purge…': onSelected(purgeVersion),
    };
    this.#versionControls.append(...Object.entries(actions).map(([label, action]) => this.#button(label, action)));
    if (!isFolder) this.#versionControls.append('Compare with', this.#against);
    const purgeAll = this.#button('Purge All…', () => purgeHistory(this.path, isFolder));
    this.#controls.append(this.#versionControls, purgeAll);
    this.node.append(this.#controls, this.#list, this.#diff);
    for (const select of [this.#list, this.#against]) select.addEventListener('change', () => void this.#showSelected());
    contents.fileChanged.connect((_, change) => this.#onFileChanged(change), this);
  }

  protected override onAfterShow(): void {
    this.update();
  }

  protected override onUpdateRequest(): void {
    if (this.isVisible) void this.#refresh();
  }

  get #selected(): Version | undefined {
    return this.#versions[this.#list.selectedIndex];
  }

  #setTitle(): void {
    this.title.label = this.#isFolder ? `Deleted Files in /${this.path}` : `Versions of ${PathExt.basename(this.path)}`;
  }

  #onFileChanged({ type, oldValue, newValue }: Contents.IChangedArgs): void {
    const [from, to] = [oldValue?.path, newValue?.path];
    if (type === 'rename' && from !== undefined && to !== undefined && `${this.path}/`.startsWith(`${from}/`)) {
      this.path = to + this.path.slice(from.length);
      this.#setTitle();
    }
    if (type !== 'save' || to === this.path) this.update();
  }

  #button(label: string, action: () => Promise<void>): HTMLButtonElement {
    const button = element('button', { textContent: label, className: 'jp-mod-styled' });
    const run = async (): Promise<void> => {
      this.#controls.disabled = true;
      await action().catch((error: unknown) => showErrorMessage(label.replace('…', ''), messageOf(error)));
      await this.#refresh();
      this.#controls.disabled = false;
    };
    button.addEventListener('click', () => void run());
    return button;
  }

  async #refresh(): Promise<void> {
    const request = ++this.#requests.list;
    const { versions, notice } = await this.#load();
    if (request !== this.#requests.list) return;
    this.#versions = versions;
    const options = (): HTMLOptionElement[] => versions.map((version) => new Option(this.#describe(version), version.id));
    replaceOptions(this.#list, options());
    replaceOptions(this.#against, [new Option('Current file', ''), ...options()]);
    this.#versionControls.disabled = versions.length === 0;
    if (versions.length === 0) this.#diff.textContent = notice;
    await this.#showSelected();
  }

  /** `notice` explains an empty list. */
  async #load(): Promise<{ versions: readonly Version[]; notice: string }> {
    try {
      const { enabled, versions } = await listVersions(this.path);
      const none = this.#isFolder ? 'No deleted files.' : 'No earlier versions.';
      return { versions, notice: enabled ? none : 'History is off, because the setting versions-size is 0.' };
    } catch (error) {
      return { versions: [], notice: messageOf(error) };
    }
  }

  #describe({ path, type, kind, atMs, bytes }: Version): string {
    const name = this.#isFolder || path !== this.path ? path + (type === 'directory' ? '/' : '') : kindLabels[kind];
    return `${new Date(atMs).toLocaleString()} · ${name} · ${formatSize(bytes)}`;
  }

  async #showSelected(): Promise<void> {
    const [request, version] = [++this.#requests.diff, this.#selected];
    if (version === undefined) return;
    const text = await detailsOf(version, this.#against.value).catch(messageOf);
    if (request !== this.#requests.diff) return;
    this.#diff.replaceChildren(...text.split('\n').map((line) => element(lineTags[line.charAt(0)] ?? 'span', { textContent: line })));
  }
}

async function detailsOf(version: Version, against: string): Promise<string> {
  if (version.type === 'file') return (await compare(version, against)).diff || 'No differences.';
  if (version.type === 'other') return 'A deleted link or special file.';
  const { path, omittedFiles } = version;
  return `The folder "${path}" can be restored ${omittedFiles === 0 ? 'with its files' : `without ${omittedFiles} of its files, which exceeded the size limits`}.`;
}

/** Keeps the selection if it is still listed, and otherwise selects the first option. */
function replaceOptions(select: HTMLSelectElement, options: readonly HTMLOptionElement[]): void {
  const index = options.findIndex(({ value }) => value === select.value);
  select.replaceChildren(...options);
  select.selectedIndex = Math.max(0, index);
}

function element<K extends keyof HTMLElementTagNameMap>(tag: K, properties: Partial<HTMLElementTagNameMap[K]>): HTMLElementTagNameMap[K] {
  return Object.assign(document.createElement(tag), properties);
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

function formatSize(bytes: number): string {
  if (bytes < 1024) return `${bytes} B`;
  return bytes < 2 ** 20 ? `${(bytes / 1024).toFixed(1)} KiB` : `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}
