/** Shows JupyterLab's input box when a cell that another page started calls `input()`. The kernel asks only that other page. */
import { showErrorMessage } from '@jupyterlab/apputils';
import { CodeCell } from '@jupyterlab/cells';
import type { Notebook } from '@jupyterlab/notebook';
import type { OutputArea } from '@jupyterlab/outputarea';
import type { Kernel } from '@jupyterlab/services';
import { Panel } from '@lumino/widgets';
import { answer, type Prompt } from './api.ts';
import type { NotebookRuns } from './notebook-runs.ts';

export class InputBox {
  readonly #notebook: Notebook;
  readonly #runs: NotebookRuns;
  #box: Panel | undefined;
  #field: HTMLInputElement | null | undefined;
  #promptId: string | undefined;

  constructor(notebook: Notebook, runs: NotebookRuns) {
    this.#notebook = notebook;
    this.#runs = runs;
  }

  refresh(): void {
    const run = this.#runs.reported.find(({ id, prompt }) => prompt && this.#runs.shownRun(id)?.isDirect === false);
    if (run?.prompt?.header.msg_id === this.#promptId && !this.#box?.isDisposed) return;
    // Clearing the cell's outputs disposes the box, perhaps while the user types.
    const typed = run?.prompt?.header.msg_id === this.#promptId ? this.#field?.value : undefined;
    this.#box?.dispose();
    this.#promptId = run?.prompt?.header.msg_id;
    const cellId = run && this.#runs.shownRun(run.id)?.cellId;
    const cell = this.#notebook.widgets.find(({ model }) => model.id === cellId);
    this.#box = run?.prompt && cell instanceof CodeCell ? addBox(cell.outputArea, run.id, run.prompt) : undefined;
    this.#field = this.#box?.node.querySelector('input');
    if (this.#field && typed !== undefined) this.#field.value = typed;
  }
}

function addBox({ contentFactory, layout }: OutputArea, runId: string, { text, password, header }: Prompt): Panel {
  const box = new Panel();
  const sendInputReply = ({ value }: { value: string }): void =>
    void answer(runId, header.msg_id, value).catch((error: Error) => {
      // The next poll shows a new box.
      box.dispose();
      return showErrorMessage('Cannot send the input', error);
    });
  const future = { sendInputReply } as unknown as Kernel.IShellFuture;
  const [margin, input] = [
    contentFactory.createOutputPrompt(),
    contentFactory.createStdin({ prompt: text, password, future, parent_header: header }),
  ];
  box.node.classList.add('jp-OutputArea-child', 'jp-OutputArea-stdin-item');
  margin.addClass('jp-OutputArea-prompt');
  input.addClass('jp-OutputArea-output');
  box.addWidget(margin);
  box.addWidget(input);
  layout.addWidget(box);
  return box;
}
