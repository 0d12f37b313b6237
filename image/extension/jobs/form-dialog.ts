import { Dialog } from '@jupyterlab/apputils';
import { Widget } from '@lumino/widgets';
import { element } from '../versions/element.ts';
import { messageOf } from './api.ts';

export interface Form<Saved> {
  readonly node: HTMLElement;
  /** Selects the element that gets the focus. */
  readonly focus: string;
  readonly save: () => Promise<Saved>;
}

/** Stays open until the daemon has accepted the form, so that an error loses no input. */
export class FormDialog<Saved> extends Dialog<unknown> {
  saved: Saved | null = null;
  readonly #form: Form<Saved>;
  readonly #error = element('p', { role: 'alert', className: 'regent-job-problem' });

  constructor(title: string, label: string, form: Form<Saved>) {
    const buttons = [Dialog.cancelButton(), Dialog.okButton({ label })];
    super({ title, body: new Widget({ node: form.node }), buttons, focusNodeSelector: form.focus });
    this.#form = form;
    this.addClass('regent-job-dialog');
    form.node.append(this.#error);
  }

  override resolve(index?: number): void {
    const focused = document.activeElement;
    if (index === 0) this.reject();
    // The base class takes Enter on any element for the default button.
    else if (index === undefined && focused instanceof HTMLElement && focused.tagName === 'SUMMARY') focused.click();
    else if (this.node.ariaBusy === null) void this.#submit();
  }

  /** Cancels the dialog, unless its request has already been sent. */
  override reject(): void {
    if (this.node.ariaBusy === null) super.reject();
  }

  async #submit(): Promise<void> {
    this.node.ariaBusy = 'true';
    this.#error.textContent = '';
    try {
      this.saved = await this.#form.save();
      super.resolve();
    } catch (error) {
      this.#error.textContent = messageOf(error);
      this.#error.scrollIntoView({ block: 'nearest' });
    }
    this.node.ariaBusy = null;
  }
}
