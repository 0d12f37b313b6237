import type { Command } from 'commander';
import { completionsOf } from '../completion/model.ts';
import { bashScript, fishScript, zshScript } from '../completion/scripts.ts';
import type { Output } from '../../util/output.ts';

export function completion(program: Command, shell: string | undefined, output: Output): number {
  const render = shell === 'zsh' ? zshScript : shell === 'fish' ? fishScript : bashScript;
  output.out(render(completionsOf(program)));
  return 0;
}
