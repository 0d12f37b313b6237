/** Small elements and formats that the panel and the dialogs share. */
import { element } from '../versions/element.ts';
import type { RunSummary } from './api.ts';

type Content = Node | string;

export const hint = (text: string): HTMLElement => element('div', { className: 'regent-job-hint' }, text);
export const warning = (text: string): HTMLElement => element('p', { className: 'regent-job-warning' }, `Warning: ${text}`);
export const badge = (status: string): HTMLElement => element('span', { className: `regent-job-badge regent-mod-${status}` }, status);
export const row = (...cells: readonly (readonly Content[])[]): HTMLElement =>
  element('tr', {}, ...cells.map((cell) => element('td', {}, ...cell)));

export function table(ariaLabel: string, headings: readonly string[], body: HTMLElement): HTMLElement {
  const head = element('tr', {}, ...headings.map((heading) => element('th', { scope: 'col' }, heading)));
  return element('table', { ariaLabel }, element('thead', {}, head), body);
}

export const field = (label: string, ...content: readonly Node[]): HTMLElement =>
  element('label', {}, element('span', {}, label), ...content);
export const fields = (...content: readonly Node[]): HTMLElement => element('div', { className: 'regent-job-fields' }, ...content);

export const input = (value: string, properties: Partial<HTMLInputElement> = {}): HTMLInputElement =>
  element('input', { className: 'jp-mod-styled', spellcheck: false, ...properties, defaultValue: value });

export const select = (labels: Readonly<Record<string, string>>, chosen: string): HTMLSelectElement =>
  element('select', {}, ...Object.entries(labels).map(([value, label]) => new Option(label, value, value === chosen, value === chosen)));

export const durationMsOf = ({ startedMs, endedMs }: RunSummary): number =>
  startedMs === null ? 0 : Math.max(0, (endedMs ?? Date.now()) - startedMs);

export function formatDuration(run: RunSummary): string {
  if (run.startedMs === null) return '';
  const seconds = Math.round(durationMsOf(run) / 1000);
  const minutes = Math.floor(seconds / 60);
  if (minutes === 0) return `${seconds} s`;
  return minutes < 60 ? `${minutes} min ${seconds % 60} s` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

/** Replaces only the children that differ, so that a refresh disturbs neither a click nor a text selection in the others. */
export function updateChildren(parent: Element, children: readonly Element[]): void {
  for (const [k, child] of children.entries()) {
    const shown = parent.children[k];
    if (shown === undefined) parent.append(child);
    else if (!shown.isEqualNode(child)) shown.replaceWith(child);
  }
  while (parent.children.length > children.length) parent.lastElementChild?.remove();
}
