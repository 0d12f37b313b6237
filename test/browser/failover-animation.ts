/** The README's animation: JupyterLab beside the playback of a failover. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { savesPictures, takePicture } from '../support/pictures.ts';
import { watchFailover } from './tutorial-steps.ts';
import type { Visitor } from './visitor.ts';

const frameSeconds = 3.5;
const captionHeight = 60;
const labArea = { width: 1100, height: 560 };
/** The playback without its list of steps. */
const playerArea = { x: 0, y: 60, width: 1016, height: 596 };
const playerWidth = Math.round((playerArea.width * labArea.height) / playerArea.height);

/** The steps that become frames, each with its caption. */
const scenes: readonly (readonly [RegExp, string])[] = [
  [/^At first/, 'The leader serves Jupyter, and a cell has set a variable there.'],
  [/has died|^etcd elects/, 'The leader is killed, and a follower takes over.'],
  [/^The route opens/, 'Jupyter is back at the same URL.'],
  [/healthy again/, 'A replacement has joined. The notebook has its variables back.'],
];

/** Runs `killLeader`, and watches the failover. With `REGENT_PICTURES=1`, it also saves the animation. */
export async function filmFailover<T>(lab: Page, inspector: Visitor, killLeader: () => Promise<T>): Promise<T> {
  const frames: string[] = [];
  const labBefore = savesPictures ? await takePicture(lab) : null;
  const result = await killLeader();
  await watchFailover(inspector, async (sentence) => {
    const caption = scenes.find(([pattern]) => pattern.test(sentence))?.[1];
    if (labBefore === null || caption === undefined) return;
    const left = frames.length === 0 ? labBefore : await takePicture(lab);
    const right = await takePicture(inspector.page, { clip: playerArea });
    frames.push(`<g style="animation-delay: ${frames.length * frameSeconds}s"${frames.length === 0 ? '' : ' opacity="0"'}>
<rect width="100%" height="100%" fill="#f4f5f8"/><text x="20" y="40">${caption}</text>
${image(left, 0, labArea.width)}${image(right, labArea.width, playerWidth)}</g>`);
  });
  if (!savesPictures) return result;

  const size = `0 0 ${labArea.width + playerWidth} ${labArea.height + captionHeight}`;
  const style = `text { font: 28px sans-serif; fill: #1c2030 }
g { animation: frame ${frames.length * frameSeconds}s step-end infinite }
@keyframes frame { 0% { opacity: 1 } ${(100 / frames.length).toFixed(2)}%, 100% { opacity: 0 } }`;
  const svg = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="${size}"><style>${style}</style>\n${frames.join('\n')}</svg>\n`;
  writeFileSync(join(import.meta.dirname, '../../docs/images/failover.svg'), svg);
  return result;
}

const image = (png: Buffer, x: number, width: number): string =>
  `<image x="${x}" y="${captionHeight}" width="${width}" height="${labArea.height}" href="data:image/png;base64,${png.toString('base64')}"/>`;
