/**
 * Hints are the commands that messages suggest. Code that does not know the cluster's name writes them in backticks without `--name`;
 * the command line and the daemon add it to everything that they output.
 */

/** The commands that take `--name`, except `lab` and `run`, whose hints are not about a local cluster. */
const clusterCommand =
  /^(?:(?:rig )?(?:up|down)|status|verify|chaos|ssh|docker|logs|inspect|rotate|pause|resume|(?:un)?drain|scale|rebalance|snapshot|recover)(?= |$)/;
const hintStart = '`./regent ';
/** Messages put user input in double quotes, so a quoted span is matched first and left unchanged. */
const quotationOrHint = /"[^"\n]*"|`\.\/regent ([^`\n]+)`/g;

/** A command for the given cluster, in backticks. */
export function hint(command: string, name: string): string {
  return nameHints(`${hintStart}${command}\``, name);
}

/**
 * Adds `--name` to each hint in a message that has none.
 *
 * @param defaultName the cluster that a command without `--name` would act on
 */
export function nameHints(message: string, name: string, defaultName = 'regent'): string {
  if (name === defaultName || !message.includes(hintStart)) return message;
  return message.replace(quotationOrHint, (match, command: string | undefined) =>
    command === undefined ? match : `${hintStart}${withName(command, name)}\``,
  );
}

/** Applies `nameHints` to each string in a JSON text. */
export function nameHintsInJson(json: string, name: string, defaultName?: string): string {
  if (!json.includes(hintStart)) return json;
  return json.replace(/"(?:[^"\\]|\\.)*"/g, (literal) =>
    literal.includes(hintStart) ? JSON.stringify(nameHints(JSON.parse(literal) as string, name, defaultName)) : literal,
  );
}

function withName(command: string, name: string): string {
  const verb = clusterCommand.exec(command)?.[0];
  if (verb === undefined || / --name\b/.test(command)) return command;
  const rest = command.slice(verb.length).replace(/ NAME(?=-\d)/, ` ${name}`);
  // These two pass everything after their first argument to another program.
  return verb === 'ssh' || verb === 'docker' ? `${verb} --name ${name}${rest}` : `${verb}${rest} --name ${name}`;
}
