/** Tools whose output talks to the kernel. */
import type { Locator } from 'playwright-core';
import { becomes, Notebook } from '../../features/outputs/notebook.ts';
import { runCell, type Tool } from '../tool.ts';

const counter = `import ipywidgets
button, count = ipywidgets.Button(description="Add one"), ipywidgets.Label("0 clicks")
button.on_click(lambda _: setattr(count, "value", f"{int(count.value.split()[0]) + 1} clicks"))
display(button, count)`;

async function countsClick(scope: Locator, clicks: number): Promise<void> {
  await scope.getByRole('button', { name: 'Add one' }).click();
  await scope.getByText(`${clicks} clicks`, { exact: true }).waitFor();
}

export const ipywidgets: Tool = {
  name: 'ipywidgets',
  packages: ['ipywidgets'],
  tested: "A button's callback updates a label, also after a reload of the page",
  async prepare(world) {
    const tab = await world.open(await Notebook.create(world.fleet, 'widgets.ipynb', [counter]));
    await tab.runAll();
    const output = tab.cell(0).locator('.jp-OutputArea');
    return async (round) => {
      await countsClick(output, 2 * round - 1);
      await tab.save();
      await tab.reload();
      await countsClick(output, 2 * round);
    };
  },
};

export const plotly: Tool = {
  name: 'Plotly',
  packages: ['plotly', 'anywidget'],
  tested: 'Draws a figure; a cell updates a `FigureWidget`',
  async prepare(world) {
    const cells = ['import plotly.graph_objects as go\nlive = go.FigureWidget(go.Bar(y=[1]), {"height": 250})\nlive', ''];
    const tab = await world.open(await Notebook.create(world.fleet, 'plotly.ipynb', cells));
    await runCell(tab, 0);
    const bars = (index: number): Promise<number> => tab.cell(index).locator('.barlayer .point').count();
    return async (round) => {
      await tab.edit(1, `live.data[0].y = [1] * ${round + 1}\ngo.Figure(go.Bar(y=[1] * ${round + 3}), {"height": 250})`);
      await runCell(tab, 1);
      await becomes(() => Promise.all([bars(0), bars(1)]), [round + 1, round + 3]);
    };
  },
};

/** The colour in the middle of a canvas. It runs in the page. */
const centreOf = `(canvas) => [...canvas.getContext('2d').getImageData(canvas.width / 2, canvas.height / 2, 1, 1).data]`;

export const ipympl: Tool = {
  name: 'ipympl',
  packages: ['ipympl'],
  tested: 'A click in a figure runs a callback, which redraws it',
  async prepare(world) {
    const figure = `%matplotlib widget
import matplotlib.pyplot as plt
figure, axes = plt.subplots(figsize=(3, 2), subplot_kw={"facecolor": "#ff0000"})
colours = iter(["#00ff00", "#0000ff"])
figure.canvas.mpl_connect("button_press_event", lambda _: (axes.set_facecolor(next(colours)), figure.canvas.draw_idle()));`;
    const tab = await world.open(await Notebook.create(world.fleet, 'ipympl.ipynb', [figure]));
    await tab.runAll();
    const canvases = tab.cell(0).locator('.jupyter-matplotlib-canvas-div canvas');
    const hasPrimaryColour = async (index: number): Promise<void> => {
      await canvases.first().waitFor();
      const read = (): Promise<unknown> =>
        tab.page.evaluate(`(${centreOf})(document.querySelector('.jupyter-matplotlib-canvas-div canvas'))`);
      await becomes(read, [0, 0, 0, 255].with(index, 255));
    };
    await hasPrimaryColour(0);
    return async (round) => {
      await canvases.last().click();
      await hasPrimaryColour(round);
    };
  },
};

export const voila: Tool = {
  name: 'Voilà',
  packages: ['voila'],
  tested: 'Renders a notebook at `/voila/render/`, with working widgets; an open dashboard keeps its state',
  async prepare(world) {
    const { path } = await Notebook.create(world.fleet, 'dashboard.ipynb', [counter]);
    const dashboards: Locator[] = [];
    return async () => {
      const page = await world.context.newPage();
      page.setDefaultTimeout(120_000);
      await page.goto(world.url(`voila/render/${path}`), { waitUntil: 'commit' });
      dashboards.unshift(page.locator('body'));
      for (const [age, dashboard] of dashboards.entries()) await countsClick(dashboard, age + 1);
    };
  },
};
