/** What can follow each command, independent of the shell. */
import type { Argument, Command, Option } from 'commander';
import { faultNames } from '../../domain/fault-names.ts';
import { settingSpecs } from '../../domain/settings.ts';
import type { JsonSchema } from '../../domain/settings/spec.ts';
import { pathOf, visibleCommands } from '../command-tree.ts';

/** File names, or a list of words, which is empty for free text. */
export type Values = 'files' | readonly string[];

export interface Word {
  readonly name: string;
  readonly description: string;
}

export interface Completions {
  readonly path: string;
  readonly subcommands: readonly Word[];
  /** `values` is `null` for a switch. */
  readonly options: readonly (Word & { readonly values: Values | null })[];
  readonly values: Values;
}

export function completionsOf(program: Command): readonly Completions[] {
  return visibleCommands(program).map((command) => ({
    path: pathOf(command),
    subcommands: command
      .createHelp()
      .visibleCommands(command)
      .map((child) => ({ name: child.name(), description: summaryOf(child.description()) })),
    options: command
      .createHelp()
      .visibleOptions(command)
      .flatMap((option) =>
        option.long === undefined
          ? []
          : { name: option.long, description: summaryOf(option.description), values: option.required ? optionValues(option) : null },
      ),
    values: argumentValues(command.registeredArguments[0]),
  }));
}

const summaryOf = (description: string): string => description.replace(/(?:[;:] | \(|\n)[^]*/, '');

function optionValues(option: Option): Values {
  const spec = settingSpecs.find(({ flag }) => flag === option.name());
  if (spec?.isPath !== undefined || /<(FILE|DIR|PATH|IMAGE)/.test(option.flags)) return 'files';
  return option.argChoices ?? wordsIn(spec?.schema ?? {});
}

function wordsIn(schema: JsonSchema): readonly string[] {
  const { enum: words = [], const: word, anyOf = [] } = schema as { enum?: unknown[]; const?: unknown; anyOf?: JsonSchema[] };
  return [
    ...[...words, word].filter((each) => typeof each === 'string' || typeof each === 'number').map(String),
    ...anyOf.flatMap(wordsIn),
  ];
}

function argumentValues(argument: Argument | undefined): Values {
  if (argument === undefined) return [];
  if (argument.name() === 'fault') return [...faultNames, 'mix'];
  if (/file|recording|dir|folder/i.test(argument.name())) return 'files';
  // A description such as "raft, paxos or exposure" lists the values.
  return argument.argChoices ?? /^[\w-]+(?:(?:,| or) [\w-]+)+$/.exec(summaryOf(argument.description))?.[0].split(/, | or /) ?? [];
}
