/** Simulated images. A broken one has its defect in its name. */

/** With `serving`, Jupyter passes the health check and fails only on the leader. */
const defects = ['missing', 'sshd', 'jupyter', 'serving'] as const;
export type ImageDefect = (typeof defects)[number];

export const brokenImage = (defect: ImageDefect, tag: number): string => `broken-${defect}:${tag}`;

export const defectOf = (image: string): ImageDefect | undefined => defects.find((defect) => image.startsWith(`broken-${defect}:`));
