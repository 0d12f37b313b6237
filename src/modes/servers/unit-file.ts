/** Renders systemd unit files; see systemd.syntax(7) and systemd.service(5). */
import type { Program } from '../../host/program.ts';

/** A list repeats the directive. Values are written as they are. */
type Section = Readonly<Record<string, string | number | readonly string[] | undefined>>;

export function unitFile(sections: Readonly<Record<string, Section>>): string {
  const lines = (section: Section): readonly string[] =>
    Object.entries(section).flatMap(([key, values]) => [values ?? []].flat().map((value) => `${key}=${value}\n`));
  return Object.entries(sections)
    .map(([name, section]) => `[${name}]\n${lines(section).join('')}`)
    .join('\n');
}

const quote = (word: string): string => (/^[\w/.,:=@+-]+$/.test(word) ? word : JSON.stringify(word).replaceAll('%', '%%'));

/** The value of `ExecStart=` and similar directives. systemd expands nothing in it. */
export function commandLine(command: readonly string[]): string {
  return command.map((word) => quote(word).replaceAll('$', () => '$$')).join(' ');
}

interface Service {
  readonly description: string;
  /** Any user can read a unit's command and environment, so pass secrets in files. */
  readonly program: Program;
  /** Units to start first. Their failure or restart does not stop this one. */
  readonly after?: readonly string[];
  readonly unit?: Section;
  readonly service?: Section;
}

/** A service that starts at boot and is restarted without limit, so that hosts can boot in any order. */
export function serviceFile({ description, program, after, unit, service }: Service): string {
  return unitFile({
    Unit: { Description: description, Wants: after, After: after, StartLimitIntervalSec: 0, ...unit },
    Service: {
      Type: 'exec',
      Environment: Object.entries(program.env ?? {}).map(([name, value]) => quote(`${name}=${value}`)),
      ExecStart: commandLine(program.command),
      Restart: 'always',
      RestartSec: 1,
      TimeoutStopSec: 20,
      ...service,
    },
    Install: { WantedBy: 'multi-user.target' },
  });
}
