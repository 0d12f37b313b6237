/** Seeded random mutants. Unlike the listed ones, they do not depend on what the author of a test thought of. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseSync, Visitor, type ESTree } from 'vite';
import { Random } from '../../../src/sim/random.ts';
import type { Mutant } from './mutants.ts';

const root = join(import.meta.dirname, '../../..');

export const sampledFolders: readonly string[] = ['src/gateway', 'src/adapters/store', 'src/adapters/ssh'];

const opposites: Readonly<Record<string, string>> = {
  '===': '!==',
  '!==': '===',
  '<': '>=',
  '>=': '<',
  '>': '<=',
  '<=': '>',
  '+': '-',
  '-': '+',
  '&&': '||',
  '||': '&&',
};

/** Every mutant of a file: an opposite operator or boolean, a dropped negation or call, or an `if` that is never taken. */
export function mutantsIn(file: string, source: string): readonly Mutant[] {
  const mutants: Mutant[] = [];
  const inTypes = new Set<number>();
  const text = ({ start, end }: ESTree.Span): string => source.slice(start, end);
  const add = (node: ESTree.Span, to: string): void => {
    const lines = source.slice(0, node.start).split('\n');
    const name = `${file}:${lines.length}:${(lines.at(-1) ?? '').length + 1}`;
    mutants.push({ name, file, from: text(node), to, offset: node.start, what: `${text(node)} → ${to}`.replaceAll(/\s+/g, ' ') });
  };
  const swapOperator = (node: ESTree.BinaryExpression | ESTree.LogicalExpression | ESTree.PrivateInExpression): void => {
    const opposite = opposites[node.operator];
    const isText = node.operator === '+' && [node.left, node.right].some((side) => /^['`]/.test(text(side)));
    if (opposite !== undefined && !isText) add(node, `((${text(node.left)}) ${opposite} (${text(node.right)}))`);
  };
  new Visitor({
    BinaryExpression: swapOperator,
    LogicalExpression: swapOperator,
    UnaryExpression(node) {
      if (node.operator === '!') add(node, `!${text(node)}`);
    },
    Literal(node) {
      if (typeof node.value === 'boolean' && !inTypes.has(node.start)) add(node, String(!node.value));
    },
    TSLiteralType: (node) => void inTypes.add(node.start),
    IfStatement: (node) => add(node.test, 'false'),
    ExpressionStatement(node) {
      const { type } = node.expression.type === 'AwaitExpression' ? node.expression.argument : node.expression;
      if ((type === 'CallExpression' || type === 'ChainExpression') && !text(node).startsWith('super(')) add(node, ';');
    },
  }).visit(parseSync(file, source).program);
  return mutants;
}

/** Draws from the folders in turn, uniformly and without repetition. The same seed and sources give the same sample. */
export function drawMutants(seed: number, count: number): readonly Mutant[] {
  const random = new Random(seed);
  const pools = sampledFolders.map((folder) =>
    globSync(`${folder}/**/*.ts`, { cwd: root })
      .toSorted()
      .flatMap((file) => mutantsIn(file, readFileSync(join(root, file), 'utf8'))),
  );
  return Array.from({ length: count }, (_, index) => pools[index % pools.length] ?? []).flatMap((pool) =>
    pool.length === 0 ? [] : pool.splice(random.int(0, pool.length - 1), 1),
  );
}
