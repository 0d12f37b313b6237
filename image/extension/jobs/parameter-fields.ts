/** The part of the form that has one input for each of the notebook's parameters. */
import { element } from '../versions/element.ts';
import { call, messageOf, type Parameter } from './api.ts';
import { field, fields, hint, input } from './parts.ts';

export class ParameterFields {
  readonly node = element('div', {}, hint('Reading the notebook…'));
  readonly #stored: ReadonlyMap<string, string>;
  /** Only what the user has typed is sent, because an input cannot hold every stored value, such as one with a line break. */
  readonly #typed = new Map<string, string>();
  #loads = 0;

  constructor(stored: Readonly<Record<string, string>>) {
    this.#stored = new Map(Object.entries(stored));
  }

  /** The parameters that the user has edited. `null` resets one to its default. */
  get changes(): Record<string, string | null> {
    const changed = [...this.#typed].filter(([name, text]) => text !== '' || this.#stored.has(name));
    return Object.fromEntries(changed.map(([name, text]) => [name, text || null]));
  }

  async load(notebook: string): Promise<void> {
    const load = ++this.#loads;
    let declared: readonly Parameter[] = [];
    let note = 'To pass parameters, assign their defaults in a cell with the tag "parameters".';
    try {
      declared = (await call('parameters', { notebook })).parameters;
      if (declared.length > 0) note = "An empty field keeps the notebook's default.";
    } catch (error) {
      note = messageOf(error);
    }
    if (load !== this.#loads) return;
    const byName = new Map(declared.map((each) => [each.name, each]));
    const names = new Set([...byName.keys(), ...this.#stored.keys(), ...this.#typed.keys()]);
    this.node.replaceChildren(hint(note), fields(...[...names].map((name) => this.#fieldOf(name, byName.get(name)))));
  }

  #fieldOf(name: string, declared: Parameter | undefined): HTMLElement {
    const text = this.#typed.get(name) ?? this.#stored.get(name) ?? '';
    const fallback = declared?.default.replace(/^'([^']*)'$/, '$1') ?? '';
    const isEmptyText = this.#stored.get(name) === '' && !this.#typed.has(name);
    const box = input(text, { ariaLabel: `Parameter ${name}`, placeholder: isEmptyText ? '(empty text)' : fallback });
    box.addEventListener('input', () => {
      this.#typed.set(name, box.value);
      box.placeholder = fallback;
    });
    return field(name, box, hint(declared === undefined ? 'not in the notebook' : declared.expected || 'type not stated'));
  }
}
