/** `regent lab`: steps through a consensus protocol in the terminal, or model-checks it and its mutants. */
import { UsageError } from '../../domain/errors.ts';
import { mutantNamed, protocolNamed, scenarioNamed } from '../../labs/runner/catalog.ts';
import { checkInstance, findCounterexample } from '../../labs/runner/model-check.ts';
import { inspectScenario, showScenario } from '../../labs/runner/show.ts';
import { play, type Scenario } from '../../labs/engine/scenario.ts';
import type { Protocol } from '../../labs/labs.ts';
import type { Output } from '../../util/output.ts';
import type { Options } from '../../config/options.ts';
import { integerOption } from '../integer-option.ts';
import { provideNeeds } from '../../host/needs/needs.ts';

type LabOptions = Options & {
  readonly name: string;
  readonly port: string;
  readonly scenario?: string;
  readonly mutant?: string;
  readonly list?: boolean;
  readonly check?: boolean;
  readonly compareEtcd?: boolean;
  readonly inspect?: boolean;
  readonly auto?: boolean;
  readonly free?: boolean;
  readonly brief?: boolean;
};

/** Groups of mutually exclusive options. */
const alternatives = [
  ['list', 'check', 'mutant', 'scenario'],
  ['list', 'check', 'mutant', 'compareEtcd'],
  ['list', 'check', 'inspect', 'compareEtcd'],
  ['list', 'check', 'free', 'compareEtcd'],
  ['auto', 'free', 'inspect'],
  ['json', 'free'],
];

export async function lab(options: LabOptions, output: Output, [name]: readonly string[]): Promise<number> {
  const protocol = protocolNamed(name);
  for (const group of alternatives) {
    const [one, other] = group.filter((option) => options[option] !== undefined && options[option] !== false);
    if (one !== undefined && other !== undefined) {
      throw new UsageError(`${flagOf(one)} and ${flagOf(other)} cannot be combined`, { next: 'Run: ./regent lab --help' });
    }
  }
  await provideNeeds({ page: options.inspect === true }, output);
  if (options.list === true) return list(protocol, output);
  if (options.check === true) return check(protocol, output);
  if (options.mutant !== undefined) return counterexample(protocol, options.mutant, options, output);
  const scenario = scenarioNamed(protocol, options.scenario);
  return options.compareEtcd === true ? compare(protocol, scenario, options, output) : show(scenario, options, output);
}

const flagOf = (option: string): string => `--${option.replace('compareEtcd', 'compare-etcd')}`;

/** Plays the scenario, then kills the leader of the running cluster for comparison. */
async function compare({ name }: Protocol, scenario: Scenario, options: LabOptions, output: Output): Promise<number> {
  const { compareEtcd, comparisonText, firstLeaderKill } = await import('../../modes/local/chaos/compare-etcd.ts');
  const kill = name === 'raft' ? firstLeaderKill(scenario) : null;
  if (kill === null) {
    throw new UsageError(`${name} ${scenario.name} kills no leader, so there is nothing to compare`, {
      next: 'Run: ./regent lab raft --scenario election --compare-etcd',
    });
  }
  const { withFaultLock } = await import('../../modes/local/chaos/inject.ts');
  const comparison = await withFaultLock(options.name, (world) => compareEtcd(world, kill));
  if (output.json) output.out(`${JSON.stringify({ scenario: scenario.name, steps: play(scenario).frames, comparison })}\n`);
  else {
    await show(scenario, { ...options, auto: true }, output);
    output.out(comparisonText(comparison));
  }
  return 0;
}

function list({ name, source, scenarios, mutants }: Protocol, { out, json }: Output): number {
  const named = (all: readonly { readonly name: string; readonly about: string }[]) =>
    all.map(({ name: one, about }) => ({ name: one, about }));
  const lines = (all: readonly { readonly name: string; readonly about: string }[]): string =>
    all.map(({ name: one, about }) => `  ${one.padEnd(24)}${about}\n`).join('');
  if (json) out(`${JSON.stringify({ lab: name, source, scenarios: named(scenarios), mutants: named(mutants) })}\n`);
  else out(`${name}: ${source}\n\nScenarios (--scenario):\n${lines(scenarios)}\nMutants (--mutant):\n${lines(mutants)}`);
  return 0;
}

function check({ name, instances }: Protocol, { out, json }: Output): number {
  const results = instances.map((instance) => {
    const { verdict, ...result } = checkInstance(instance);
    const { states, steps, depth, tookMs } = result;
    if (!json) out(`${instance.says}: ${states} states, ${steps} steps, depth ${depth}, in ${tookMs} ms: ${verdict}\n`);
    return result;
  });
  const ok = results.every((result) => result.ok);
  if (json) out(`${JSON.stringify({ lab: name, ok, instances: results })}\n`);
  return ok ? 0 : 1;
}

async function counterexample(protocol: Protocol, wanted: string, options: LabOptions, output: Output): Promise<number> {
  const mutant = mutantNamed(protocol, wanted);
  if (!output.quiet && !output.json) output.err('searching …\n');
  const { scenario, states } = findCounterexample(mutant);
  if (scenario !== null) return show(scenario, options, output);
  output.err(`regent: no counterexample within the bounds, in ${states} states\n`);
  return 1;
}

async function show(scenario: Scenario, options: LabOptions, output: Output): Promise<number> {
  if (options.inspect === true) await inspectScenario(scenario, integerOption('port', options.port, 0, 65_535), output);
  else await showScenario(scenario, options, output);
  return 0;
}
