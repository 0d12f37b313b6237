/** Shows two versions side by side. A notebook's content appears only as text or in an `img`, so no output can run a script. */
import type { Comparison, Row, Section, Side } from './api.ts';
import { element } from './element.ts';

const lineTags: Readonly<Record<string, 'ins' | 'del' | 'small'>> = { '+': 'ins', '-': 'del', '@': 'small' };

export const notice = (text: string): HTMLElement => element('p', { className: 'regent-diff-notice' }, text);

/** @param headings the names of the left and the right side */
export function showComparison({ diff, sections }: Comparison, headings: readonly [string, string]): HTMLElement[] {
  if (sections !== undefined)
    return [element('header', {}, ...headings.map((heading) => element('span', {}, heading))), ...sections.map(showSection)];
  if (!diff.startsWith('@@')) return [notice(diff || 'No differences.')];
  return [element('pre', {}, ...diff.split('\n').map((line) => element(lineTags[line.charAt(0)] ?? 'span', {}, line)))];
}

function showSection({ title, status, parts }: Section): HTMLElement {
  if (status === 'unchanged') return notice(title);
  const section = element('section', {});
  if (title !== '') section.append(element('h3', {}, `${title}, ${status}`));
  for (const { label, rows } of parts) {
    if (label !== '') section.append(element('h4', {}, label));
    section.append(element('div', { className: 'regent-diff-rows' }, ...rows.flatMap(showRow)));
  }
  return section;
}

function showRow(row: Row): HTMLElement[] {
  if ('notice' in row) return [notice(row.notice)];
  return [showSide(row.old, row.isChanged ? 'del' : 'div'), showSide(row.new, row.isChanged ? 'ins' : 'div')];
}

function showSide(side: Side | null, tag: 'del' | 'ins' | 'div'): HTMLElement {
  if (side === null) return element('div', { className: 'regent-diff-gap' });
  if ('image' in side) {
    const alt = { del: 'Removed image', ins: 'Added image', div: 'Unchanged image' }[tag];
    return element(tag, {}, element('img', { alt, src: side.image }));
  }
  const pieces = side.pieces.map((piece, k) => (k % 2 === 0 || piece === '' ? piece : element('mark', {}, piece)));
  const line = element(tag, {}, element('span', {}, ...pieces));
  line.dataset['line'] = String(side.number);
  return line;
}
