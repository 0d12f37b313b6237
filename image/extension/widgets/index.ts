/** Shows a widget's last state as text while its kernel cannot provide the widget. The server's side is supervisor/widgets.py. */
import type { JupyterFrontEndPlugin } from '@jupyterlab/application';
import type { NotebookPanel } from '@jupyterlab/notebook';
import type { IRenderMime } from '@jupyterlab/rendermime';
import { DisposableDelegate } from '@lumino/disposable';
import './style.css';

const viewType = 'application/vnd.jupyter.widget-view+json';

const modelIdOf = ({ data }: IRenderMime.IMimeModel): unknown => (data[viewType] as { model_id?: unknown } | null | undefined)?.model_id;

/**
 * The ipywidgets renderer shows either the widget or a message such as "Loading widget...". This replaces the message with the widget's
 * text form.
 */
function addText(renderer: IRenderMime.IRenderer): void {
  const { node } = renderer;
  const text = Object.assign(document.createElement('pre'), { className: 'regent-WidgetText' });
  const replaceMessage = (): void => {
    if (node.childElementCount > 0 || !node.textContent || !text.textContent) return;
    text.title = `This is the widget's last known state. ${node.textContent}`;
    node.replaceChildren(text);
  };
  new MutationObserver(replaceMessage).observe(node, { childList: true });

  const renderModel = renderer.renderModel.bind(renderer);
  let drawn: { readonly model: IRenderMime.IMimeModel; readonly id: unknown } | undefined;
  renderer.renderModel = (model) => {
    // The renderer retries by calling this with the same model. A new model with the same widget id changes only the text form, so the
    // widget is not rendered again for it.
    if (model === drawn?.model) return renderModel(model);
    text.textContent = [(model.data['text/plain'] ?? []) as string | string[]].flat().join('');
    replaceMessage();
    if (drawn && drawn.id === modelIdOf(model)) return Promise.resolve();
    drawn = { model, id: modelIdOf(model) };
    // An empty id marks a closed widget, whose view removes itself.
    renderer.setHidden(drawn.id === '');
    return renderer.isHidden ? Promise.resolve() : renderModel(model);
  };
}

const plugin: JupyterFrontEndPlugin<void> = {
  id: 'regent:widgets',
  description: 'Shows the last state of a widget that is still loading, or whose kernel is gone.',
  autoStart: true,
  activate({ docRegistry }) {
    docRegistry.addWidgetExtension('Notebook', {
      createNew({ content: { rendermime } }: NotebookPanel) {
        // Wrap `createRenderer`, because ipywidgets installs its renderer factory for each notebook and would replace a custom one.
        const createRenderer = rendermime.createRenderer.bind(rendermime);
        rendermime.createRenderer = (mimeType) => {
          const renderer = createRenderer(mimeType);
          if (mimeType === viewType) addText(renderer);
          return renderer;
        };
        return new DisposableDelegate(() => (rendermime.createRenderer = createRenderer));
      },
    });
  },
};

export default [plugin];
