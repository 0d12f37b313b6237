import { Notebook } from '../../features/outputs/notebook.ts';
import { until } from '../../../support/deadline.ts';
import { runCell, type Tool } from '../tool.ts';

const allocatedMb = 1000;

function megabytes(text: string): number {
  const [, amount, unit] = /([\d.]+) ([MG])B/.exec(text) ?? [];
  return Number(amount) * (unit === 'G' ? 1024 : 1);
}

export const resourceUsage: Tool = {
  name: 'jupyter-resource-usage',
  packages: ['jupyter-resource-usage'],
  tested: 'The status bar and the Kernel Usage panel count the memory that a cell allocates',
  async prepare(world) {
    const cells = [`data = b"x" * (${allocatedMb} << 20)`, 'del data'];
    const tab = await world.open(await Notebook.create(world.fleet, 'hungry.ipynb', cells));
    const { page } = tab;
    await page.locator('.lm-TabBar-tab[data-id="kernelusage-panel-id"]').click();
    const total = async (): Promise<number> =>
      megabytes(
        await page
          .locator('#jp-main-statusbar')
          .getByText(/^Mem: /)
          .innerText(),
      );
    const kernel = async (): Promise<number> => megabytes(await page.locator('#kernelusage-panel-id').innerText());
    return async () => {
      await runCell(tab, 0);
      await until('the panel counts the memory', async () => (await kernel()) > allocatedMb, 40_000, 200);
      await until('the status bar counts the memory', async () => (await total()) > allocatedMb, 40_000, 200);
      // The other cases' kernels count too, so only the decrease shows that this one does.
      const { pss } = await world.fleet.api<{ pss: number }>('GET', 'metrics/v1');
      await runCell(tab, 1);
      await until('the panel shows the release', async () => (await kernel()) < allocatedMb / 2, 40_000, 200);
      await until('the status bar shows the release', async () => (await total()) < pss / 2 ** 20 - allocatedMb / 2, 40_000, 200);
    };
  },
};
