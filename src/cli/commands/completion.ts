import type { Command } from 'commander';
import { completionsOf } from '../completion/model.ts';
import { bashScript, fishScript, zshScript } from '../completion/scripts.ts';
import type { Output } from '../../util/output.ts';
import type { Options } from '../../config/options.ts';

export function completionOf(program: Command): (options: Options, output: Output, args: readonly string[]) => number {
  return (_, output, [shell]) => {
    const render = shell === 'zsh' ? zshScript : shell === 'fish' ? fishScript : bashScript;
    output.out(render(completionsOf(program)));
    return 0;
  };
}
