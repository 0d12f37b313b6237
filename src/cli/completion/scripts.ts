/** Renders self-contained completion scripts, so that pressing Tab never starts Regent. */
import { singleQuote } from '../../util/shell.ts';
import type { Completions, Values, Word } from './model.ts';

const fishQuote = (text: string): string => singleQuote(text.replaceAll('\\', '\\\\'));

/** The part that Bash and Zsh share. It reads `typed`, `previous` and `current`, and sets `candidates` or `files`. */
function lookup(commands: readonly Completions[], format: (word: Word) => string): string {
  const offer = (values: Values): string => (values === 'files' ? 'files=1' : `candidates+=(${values.map(singleQuote).join(' ')})`);
  const cases = commands.flatMap(({ path, options, subcommands, values }) => [
    ...options.flatMap((option) => (option.values === null ? [] : `${singleQuote(`${path}|${option.name}|`)}*) ${offer(option.values)}`)),
    `${singleQuote(`${path}|`)}*'|-'*) ${offer(options.map(format))}`,
    `${singleQuote(`${path}|`)}*) ${offer(subcommands.length > 0 ? subcommands.map(format) : values)}`,
  ]);
  return `  local command=regent word files=
  local -a candidates=()
  for word in "\${typed[@]}"; do
    case "$command $word" in
      *' --') return ;;
      ${commands.map(({ path }) => singleQuote(path)).join('|')}) command="$command $word" ;;
    esac
  done
  case "$command|$previous|$current" in
${cases.map((line) => `    ${line} ;;`).join('\n')}
  esac`;
}

export function bashScript(commands: readonly Completions[]): string {
  return `_regent() {
  local current=\${COMP_WORDS[COMP_CWORD]} previous=\${COMP_WORDS[COMP_CWORD-1]} typed=("\${COMP_WORDS[@]:1:COMP_CWORD-1}")
  # Bash splits --option=value into three words.
  if [[ $current == = ]]; then current=; elif [[ $previous == = ]]; then previous=\${COMP_WORDS[COMP_CWORD-2]}; fi
  COMPREPLY=()
${lookup(commands, ({ name }) => name)}
  [[ -z $files ]] || compopt -o default
  for word in "\${candidates[@]}"; do [[ $word != "$current"* ]] || COMPREPLY+=("$word"); done
}
complete -F _regent regent
`;
}

export function zshScript(commands: readonly Completions[]): string {
  return `#compdef regent
_regent() {
  local previous=\${words[CURRENT-1]}
  local -a typed=("\${(@)words[2,CURRENT-1]}")
  compset -P 1 '--*=' && previous=\${IPREFIX%=}
  local current=$PREFIX
${lookup(commands, ({ name, description }) => `${name}:${description}`)}
  if [[ -n $files ]]; then _files; else _describe regent candidates; fi
}
if [[ \${zsh_eval_context[-1]} == loadautofunc ]]; then _regent "$@"; else compdef _regent regent; fi
`;
}

export function fishScript(commands: readonly Completions[]): string {
  const offer = (values: Values): string => (values === 'files' ? '-F' : `-f -a ${fishQuote(values.join(' '))}`);
  const lines = commands.flatMap(({ path, options, subcommands, values }) =>
    [
      offer(values),
      ...subcommands.map(({ name, description }) => `-a ${name} -d ${fishQuote(description)}`),
      ...options.map(
        (option) =>
          `-l ${option.name.slice(2)} -d ${fishQuote(option.description)}${option.values === null ? '' : ` -r ${offer(option.values)}`}`,
      ),
    ].map((rule) => `complete -c regent -n '__regent_at ${path}' ${rule}`),
  );
  return `function __regent_at
  set -l found regent
  for word in (commandline -opc)
    contains -- "$found $word" ${commands.map(({ path }) => fishQuote(path)).join(' ')}; and set found "$found $word"
  end
  test "$found" = "$argv"
end
${lines.join('\n')}
`;
}
