/** The README's animation: JupyterLab beside the leader's statechart, before, during and after a failover. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { savesPictures, takePicture } from '../support/pictures.ts';
import { replayFailover } from './tutorial-steps.ts';
import type { Visitor } from './visitor.ts';

const frameSeconds = 3;
const captionHeight = 60;
const labArea = { width: 1100, height: 560 };
/** The chart without the inspector's panels. */
const chartArea = { x: 302, y: 142, width: 1138, height: 648 };
const chartWidth = Math.round((chartArea.width * labArea.height) / chartArea.height);

/** Runs `killLeader`. With `REGENT_PICTURES=1`, it also saves the animation. */
export async function filmFailover<T>(lab: Page, inspector: Visitor, killLeader: () => Promise<T>): Promise<T> {
  if (!savesPictures) return killLeader();
  const frames: string[] = [];
  const addFrame = async (caption: string, earlierLab?: Buffer): Promise<void> => {
    const [left, right] = [earlierLab ?? (await takePicture(lab)), await takePicture(inspector.page, { clip: chartArea })];
    frames.push(`<g style="animation-delay: ${frames.length * frameSeconds}s"${frames.length === 0 ? '' : ' opacity="0"'}>
<rect width="100%" height="100%" fill="#f3f4f8"/><text x="20" y="40">${frames.length + 1}. ${caption}</text>
${image(left, 0, labArea.width)}${image(right, labArea.width, chartWidth)}</g>`);
  };
  await addFrame('The leader serves Jupyter, and a cell counts on a follower.');
  const result = await killLeader();
  const labAfterKill = await takePicture(lab);
  // The replacement passes through its states faster than a screenshot is taken, so this frame's chart is a replay.
  const caption = 'The leader is killed. Jupyter moves to another container, and Regent starts a replacement.';
  await replayFailover(inspector, [], () => addFrame(caption, labAfterKill));
  await lab.getByText('Cluster healthy').waitFor();
  await addFrame('The replacement has joined as a follower. The cell has not missed a number.');

  const size = `0 0 ${labArea.width + chartWidth} ${labArea.height + captionHeight}`;
  const style = `text { font: 28px sans-serif; fill: #1c2030 }
g { animation: frame ${frames.length * frameSeconds}s step-end infinite }
@keyframes frame { 0% { opacity: 1 } ${(100 / frames.length).toFixed(2)}%, 100% { opacity: 0 } }`;
  const svg = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="${size}"><style>${style}</style>\n${frames.join('\n')}</svg>\n`;
  writeFileSync(join(import.meta.dirname, '../../docs/images/failover.svg'), svg);
  return result;
}

const image = (png: Buffer, x: number, width: number): string =>
  `<image x="${x}" y="${captionHeight}" width="${width}" height="${labArea.height}" href="data:image/png;base64,${png.toString('base64')}"/>`;
