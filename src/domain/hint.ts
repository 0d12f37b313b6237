/**
 * Hints are the commands that messages suggest. Code that does not know the cluster's name writes them in backticks without `--name`;
 * the command line and the daemon add it to everything that they output.
 */

/** The commands that take `--name`, `--config`, `--socket` or `--endpoint`. */
const operatorCommand =
  /^(?:down|status|verify|chaos|ssh|ssh-config|cp|apply|config|logs|report|inspect|rotate|pause|resume|(?:un)?drain|scale|rebalance|switchover|history|snapshot|recover|token|users|secrets [a-z]+|notify test|credentials|backup|versions|jobs [a-z]+|upgrade)(?= |$)/;
/** The other commands that take `--name`, except `lab` and `run`, whose hints are not about a running cluster. */
const namedCommand = /^(?:up|rig (?:up|down)|docker|doctor|gateway|restore|service [a-z]+)(?= |$)/;
const hintStart = '`./regent ';
/** Messages put user input in double quotes, so a quoted span is matched first and left unchanged. */
const quotationOrHint = /"[^"\n]*"|`\.\/regent ([^`\n]+)`/g;

/** A command for the given cluster, in backticks. */
export function hint(command: string, name: string): string {
  return nameHints(`${hintStart}${command}\``, name);
}

/**
 * Adds `--name` to each hint in a message that has none, and puts the name into hostnames such as `NAME-0`.
 *
 * @param defaultName the cluster that a command without `--name` would act on
 */
export function nameHints(message: string, name: string, defaultName = 'regent'): string {
  if (!message.includes(hintStart)) return message;
  return message.replace(quotationOrHint, (match, command: string | undefined) => {
    if (command === undefined) return match;
    const filled = command.replace(/ NAME(?=-\d)/, ` ${name}`);
    return `${hintStart}${name === defaultName ? filled : withName(filled, name)}\``;
  });
}

/**
 * Makes each hint of an operator command select its cluster with the given options instead of `--name`.
 *
 * @param selector such as `--socket /run/a.sock`, quoted for a shell
 */
export function selectInHints(message: string, selector: string): string {
  return message.replace(quotationOrHint, (match, command: string | undefined) => {
    const verb = operatorCommand.exec(command ?? '')?.[0];
    if (command === undefined || verb === undefined || / --(config|socket|endpoint)\b/.test(command)) return match;
    return `${hintStart}${withSelector(verb, command.slice(verb.length).replace(/ --name \S+/, ''), selector)}\``;
  });
}

/** Applies `nameHints` to each string in a JSON text. */
export function nameHintsInJson(json: string, name: string, defaultName?: string): string {
  return rewriteHintsInJson(json, (message) => nameHints(message, name, defaultName));
}

/** Applies `rewrite` to each string that contains a hint. */
export function rewriteHintsInJson(json: string, rewrite: (message: string) => string): string {
  if (!json.includes(hintStart)) return json;
  return json.replace(/"(?:[^"\\]|\\.)*"/g, (literal) =>
    literal.includes(hintStart) ? JSON.stringify(rewrite(JSON.parse(literal) as string)) : literal,
  );
}

function withName(command: string, name: string): string {
  const verb = (operatorCommand.exec(command) ?? namedCommand.exec(command))?.[0];
  if (verb === undefined || / --(name|config)\b/.test(command)) return command;
  return withSelector(verb, command.slice(verb.length), `--name ${name}`);
}

function withSelector(verb: string, rest: string, selector: string): string {
  // These two pass everything after their first argument to another program.
  return verb === 'ssh' || verb === 'docker' ? `${verb} ${selector}${rest}` : `${verb}${rest} ${selector}`;
}
