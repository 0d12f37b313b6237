/**
 * Lists the interfaces of this checkout that its user docs show, one per line. Run it in a release's checkout to record that release; see
 * test/fixtures/interfaces/README.md.
 */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { nodesOf } from '#model-tests';
import { makeProgram } from '../../src/cli/command-line.ts';
import { faultNames } from '../../src/domain/fault-names.ts';
import { settingSpecs } from '../../src/domain/settings.ts';
import { clusterMachine } from '../../src/machines/cluster/cluster.machine.ts';
import { containerMachine } from '../../src/machines/containers/container.machine.ts';
import { faultGroups } from '../../src/sim/faults.ts';

const root = join(import.meta.dirname, '../..');
const read = (file: string): string => readFileSync(join(root, file), 'utf8');
const readAll = (...patterns: string[]): string => globSync(patterns, { cwd: root }).map(read).join('\n');

/** The parts of a JSON Schema that name fields and values. */
interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly additionalProperties?: Schema | boolean;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
}

type Content = { readonly content?: Readonly<Record<string, { readonly schema?: Schema }>> };

interface Operation {
  readonly parameters?: readonly { readonly name: string }[];
  readonly requestBody?: Content;
  readonly responses: Readonly<Record<string, Content>>;
}

/** What docs/reference/commands.md is generated from: the commands, arguments and options that `--help` shows. */
function commandLines(command: Command, path: readonly string[] = []): readonly string[] {
  const help = command.createHelp();
  const children = help.visibleCommands(command).filter((child) => child.name() !== 'help');
  const words = [
    ...command.registeredArguments.flatMap(({ argChoices = [] }, k) => ['', ...argChoices].map((choice) => `$${k + 1} ${choice}`)),
    ...help
      .visibleOptions(command)
      .filter(({ long }) => long !== '--help')
      .flatMap(({ long, required, argChoices = [] }) => ['', ...argChoices].map((choice) => `${long}${required ? '=' : ''} ${choice}`)),
  ];
  const own = ['', ...words].map((word) => ['command regent', ...path, word].join(' ').trim());
  return [...own, ...children.flatMap((child) => commandLines(child, [...path, child.name()]))];
}

function schemaLines(path: string, schema: Schema | boolean | undefined): readonly string[] {
  if (typeof schema !== 'object') return [];
  const values = [...(schema.enum ?? []), schema.const].filter((value) => typeof value === 'string');
  return [
    path,
    ...values.map((value) => `${path} = ${value}`),
    ...Object.entries(schema.properties ?? {}).flatMap(([name, field]) => schemaLines(`${path}.${name}`, field)),
    ...[schema.items, schema.additionalProperties, ...(schema.anyOf ?? []), ...(schema.oneOf ?? [])].flatMap((part) =>
      schemaLines(path, part),
    ),
  ];
}

/** A unit test keeps docs/openapi.json equal to the routes. */
function routeLines(): readonly string[] {
  const { paths } = JSON.parse(read('docs/openapi.json')) as { paths: Record<string, Record<string, Operation>> };
  const schemaOf = (body?: Content): Schema | undefined => body?.content?.['application/json']?.schema;
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).flatMap(([method, { parameters = [], requestBody, responses }]) => {
      const route = `route ${method.toUpperCase()} ${path}`;
      return [
        route,
        ...parameters.map(({ name }) => `${route} query.${name}`),
        ...schemaLines(`${route} request`, schemaOf(requestBody)),
        ...schemaLines(`${route} response`, schemaOf(responses['200'])),
      ];
    }),
  );
}

/** The states of `status --json`, which statecharts/README.md shows. */
const stateLines = (): readonly string[] =>
  Object.entries({ cluster: clusterMachine, container: containerMachine }).flatMap(([chart, machine]) =>
    nodesOf(machine)
      .filter(({ path }) => path.length > 0)
      .map(({ path }) => `state ${chart} ${path.join('.')}`),
  );

function metricLines(): readonly string[] {
  const documented: readonly string[] = readAll('docs/alerts.yml', 'docs/{guides,operations,reference}/*.md').match(/\bregent_\w+/g) ?? [];
  const served = readAll('src/{daemon,gateway,modes,operations}/**/*.ts').matchAll(/\.(?:gauge|counter|histogram)\(\s*'(regent_\w+)'/g);
  return [...served].flatMap(([, name = '']) => (documented.includes(name) ? `metric ${name}` : []));
}

/** The exported values that a package's README names. */
async function exportLines(folder: string, entry: string, source: string): Promise<readonly string[]> {
  const words = read(`packages/${folder}/README.md`).split(/\W+/);
  const names = Object.keys((await import(join(root, 'packages', folder, 'src', source))) as object);
  const { exports } = JSON.parse(read(`packages/${folder}/package.json`)) as { exports: string | object };
  const entries = typeof exports === 'string' ? ['.'] : Object.keys(exports);
  return entries.includes(entry) ? names.filter((name) => words.includes(name)).map((name) => `export ${folder} ${entry} ${name}`) : [];
}

export async function documentedInterfaces(): Promise<readonly string[]> {
  const lines = [
    ...commandLines(makeProgram(() => undefined)),
    ...settingSpecs.flatMap(({ flag, schema }) => schemaLines(`setting ${flag}`, schema)),
    ...routeLines(),
    ...stateLines(),
    ...metricLines(),
    ...faultNames.map((name) => `fault chaos ${name}`),
    ...Object.values(faultGroups).flatMap((faults) => faults.map(({ name }) => `fault simulated ${name}`)),
    ...(await exportLines('inspector', '.', 'client/node.ts')),
    ...(await exportLines('inspector', './vite', 'vite-plugin.ts')),
    ...(await exportLines('model-tests', '.', 'index.ts')),
  ];
  return [...new Set(lines)].toSorted();
}

if (import.meta.main) process.stdout.write(`${(await documentedInterfaces()).join('\n')}\n`);
