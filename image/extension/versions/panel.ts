/** Lists a file's versions or a folder's deleted files, beside the differences of the selected one. */
import { showErrorMessage } from '@jupyterlab/apputils';
import { PathExt } from '@jupyterlab/coreutils';
import type { Contents } from '@jupyterlab/services';
import { historyIcon } from '@jupyterlab/ui-components';
import { Widget } from '@lumino/widgets';
import { ignoreDoubleClicks } from '../double-click.ts';
import { formatTime } from '../time.ts';
import { purgeHistory, purgeVersion, type Restorer } from './actions.ts';
import { compare, listVersions, type Version } from './api.ts';
import { notice, showComparison } from './comparison.ts';
import { element } from './element.ts';

const kindLabels = { save: 'Saved', checkpoint: 'Checkpoint', deleted: 'Deleted' };

export class VersionsPanel extends Widget {
  path: string;
  readonly #isFolder: boolean;
  readonly #list = element('select', { size: 2, ariaLabel: 'Versions', className: 'regent-versions-list' });
  readonly #against = element('select', { ariaLabel: 'Compare with' });
  readonly #controls = element('fieldset', {});
  readonly #versionControls = element('fieldset', { disabled: true });
  readonly #diff = element('div', { tabIndex: 0, className: 'regent-diff' });
  readonly #purge: HTMLButtonElement;
  /** Until the user picks a version, the panel shows the newest that differs from the file. */
  #isPicked = false;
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
    const restore = onSelected((version) => (isFolder ? restorer.undelete(version) : restorer.restore(version)));
    const restoreAs = onSelected((version) => restorer.restoreAs(version));
    this.#versionControls.append(this.#button('Restore', restore, 'regent-versions-restore'), this.#button('Restore As…', restoreAs));
    if (!isFolder) this.#versionControls.append('Compare with', this.#against);
    this.#purge = this.#button('Purge…', onSelected(purgeVersion), 'regent-versions-purge');
    this.#purge.disabled = true;
    const purgeAll = this.#button('Purge All…', () => purgeHistory(this.path, isFolder), 'regent-versions-purge');
    this.#controls.append(this.#versionControls, this.#purge, purgeAll);
    this.node.append(this.#controls, this.#list, this.#diff);
    ignoreDoubleClicks(this.node);
    for (const select of [this.#list, this.#against])
      select.addEventListener('change', () => {
        this.#isPicked = true;
        void this.#showSelected();
      });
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

  #button(label: string, action: () => Promise<void>, className = ''): HTMLButtonElement {
    const button = element('button', { textContent: label, className: `jp-mod-styled ${className}` });
    const run = async (): Promise<void> => {
      this.#controls.disabled = true;
      this.#isPicked = true;
      await action().catch((error: unknown) => showErrorMessage(label.replace('…', ''), messageOf(error)));
      await this.#refresh();
      this.#controls.disabled = false;
    };
    button.addEventListener('click', () => void run());
    return button;
  }

  async #refresh(): Promise<void> {
    const request = ++this.#requests.list;
    const { versions, whyEmpty } = await this.#load();
    if (request !== this.#requests.list) return;
    // A file that has just been deleted is the one that the user will want to restore.
    if (this.#isFolder && !this.#versions.some(({ id }) => id === versions[0]?.id)) this.#isPicked = false;
    const picked = this.#isPicked ? this.#selected : undefined;
    const against = this.#against.value;
    this.#versions = versions;
    const options = (): HTMLOptionElement[] => versions.map((version) => new Option(this.#describe(version), version.id));
    this.#list.replaceChildren(...options());
    // Compare the type too, because a folder that was deleted outside Jupyter shares its id with one of its files.
    const index = versions.findIndex(({ id, type }) => id === picked?.id && type === picked.type);
    const newestDiffering = versions.findIndex(({ isSameAsFile }) => isSameAsFile !== true);
    this.#list.selectedIndex = index >= 0 ? index : Math.max(0, newestDiffering);
    this.#against.replaceChildren(new Option('Current file', ''), ...options());
    this.#against.value = versions.some(({ id }) => id === against) ? against : '';
    this.#versionControls.disabled = this.#purge.disabled = versions.length === 0;
    if (versions.length === 0) this.#diff.replaceChildren(notice(whyEmpty));
    await this.#showSelected();
  }

  async #load(): Promise<{ versions: readonly Version[]; whyEmpty: string }> {
    try {
      const { enabled, versions } = await listVersions(this.path);
      const none = this.#isFolder ? 'No deleted files.' : 'No earlier versions.';
      return { versions, whyEmpty: enabled ? none : 'History is off, because the setting versions-size is 0.' };
    } catch (error) {
      return { versions: [], whyEmpty: messageOf(error) };
    }
  }

  #describe({ path, type, kind, atMs, bytes, isSameAsFile, author }: Version): string {
    const name = this.#isFolder || path !== this.path ? path + (type === 'directory' ? '/' : '') : kindLabels[kind];
    return `${timeOf(atMs)} · ${name}${author === undefined ? '' : ` by ${author}`} · ${isSameAsFile === true ? 'same as now' : formatSize(bytes)}`;
  }

  async #showSelected(): Promise<void> {
    const [request, version] = [++this.#requests.diff, this.#selected];
    if (version === undefined) return;
    const against = this.#versions.find(({ id }) => id === this.#against.value);
    const details = await detailsOf(version, against).catch((error: unknown) => [notice(messageOf(error))]);
    if (request === this.#requests.diff) this.#diff.replaceChildren(...details);
  }
}

/** @param against default: the current file */
async function detailsOf(version: Version, against: Version | undefined): Promise<HTMLElement[]> {
  if (version.type === 'file') return showComparison(await compare(version, against?.id ?? ''), [headingOf(version), headingOf(against)]);
  if (version.type === 'other') return [notice('A deleted link or special file.')];
  const { path, omittedFiles, isDeletedOutside } = version;
  if (isDeletedOutside === true)
    return [notice(`The folder "${path}" was removed outside Jupyter. Only the files that have versions can be restored.`)];
  const extent = omittedFiles === 0 ? 'with its files' : `without ${omittedFiles} of its files, which exceeded the size limits`;
  return [notice(`The folder "${path}" can be restored ${extent}.`)];
}

const headingOf = (version: Version | undefined): string =>
  version === undefined ? 'Current file' : `${kindLabels[version.kind]} · ${timeOf(version.atMs)}`;
const timeOf = (atMs: number): string => formatTime(atMs, { hasSeconds: true });
const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

function formatSize(bytes: number): string {
  if (bytes < 1024) return `${bytes} B`;
  return bytes < 2 ** 20 ? `${(bytes / 1024).toFixed(1)} KiB` : `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}
