/** Plain-text pages for `/` and `/help`, in place of Mesos's web UI and help pages. */
import type { Message } from '../../../protocols/mesos/codec.ts';

export function help(paths: readonly string[]): string {
  const lines = paths.toSorted().map((path) => `/master${path}`);
  return `This is the Mesos master that Regent embeds. It answers as Apache Mesos does at:\n\n${lines.join('\n')}\n`;
}

export function home(info: Message): string {
  return (
    `Mesos master ${String(info['id'])}, version ${String(info['version'])}. Its endpoints: /help. The state of the cluster: ` + '/state.\n'
  );
}
