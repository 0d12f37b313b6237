/** `regent lab`: steps through a consensus protocol in the terminal, or model-checks it and its mutants. */
import { UsageError } from '../../domain/errors.ts';
import { scenarioOf } from '../../labs/engine/replay.ts';
import { play, type Scenario } from '../../labs/engine/scenario.ts';
import { search } from '../../labs/engine/search.ts';
import { protocols, type Protocol } from '../../labs/labs.ts';
import { briefText, frameText, headText } from '../lab/render.ts';
import type { Output } from '../../util/output.ts';
import type { Options } from '../../config/options.ts';
import { untilInterrupted } from '../../util/interrupted.ts';
import { playFromInput, playInTerminal } from '../lab/interactive.ts';
import { integerOption } from '../integer-option.ts';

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
  if (options.list === true) return list(protocol, output);
  if (options.check === true) return check(protocol, output);
  if (options.mutant !== undefined) return counterexample(protocol, options.mutant, options, output);
  const scenario = scenarioNamed(protocol, options.scenario);
  return options.compareEtcd === true ? compare(protocol, scenario, options, output) : show(scenario, options, output);
}

const flagOf = (option: string): string => `--${option.replace('compareEtcd', 'compare-etcd')}`;

/** Plays the scenario, then kills the leader of the running cluster for comparison. */
async function compare({ name }: Protocol, scenario: Scenario, options: LabOptions, output: Output): Promise<number> {
  const { compareEtcd, comparisonText, firstLeaderKill } = await import('../../targets/local/chaos/compare-etcd.ts');
  const kill = name === 'raft' ? firstLeaderKill(scenario) : null;
  if (kill === null) {
    throw new UsageError(`${name} ${scenario.name} kills no leader, so there is nothing to compare`, {
      next: 'Run: ./regent lab raft --scenario election --compare-etcd',
    });
  }
  const { withFaultLock } = await import('../../targets/local/chaos/inject.ts');
  const comparison = await withFaultLock(options.name, (world) => compareEtcd(world, kill));
  if (output.json) output.out(`${JSON.stringify({ scenario: scenario.name, steps: play(scenario).frames, comparison })}\n`);
  else {
    await show(scenario, { ...options, auto: true }, output);
    output.out(comparisonText(comparison));
  }
  return 0;
}

function protocolNamed(name: string | undefined): Protocol {
  const protocol = protocols.find((candidate) => candidate.name === name);
  const names = protocols.map((candidate) => candidate.name).join(', ');
  if (protocol === undefined)
    throw new UsageError(`there is no lab "${name ?? ''}"; there are ${names}`, { next: 'Run: ./regent lab raft' });
  return protocol;
}

function scenarioNamed({ name, scenarios }: Protocol, wanted: string | undefined): Scenario {
  const scenario = wanted === undefined ? scenarios[0] : scenarios.find((candidate) => candidate.name === wanted);
  if (scenario !== undefined) return scenario;
  const names = scenarios.map((candidate) => candidate.name).join(', ');
  throw new UsageError(`${name} has no scenario "${wanted}"; it has ${names}`, { next: `Run: ./regent lab ${name} --list` });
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

/** Checks the invariants in every reachable state of the protocol's small instances. */
function check({ name, instances }: Protocol, { out, json }: Output): number {
  const results = instances.map(({ says, instance, published }) => {
    const startedMs = performance.now();
    const { states, steps, depth, isComplete, counterexample: broken } = search(instance);
    const tookMs = Math.round(performance.now() - startedMs);
    const ok = broken === null && isComplete && states === (published ?? states);
    const held = published === undefined ? 'all invariants hold' : `the published count is ${published} states`;
    const verdict = isComplete ? held : (broken?.sentence ?? 'the search is incomplete');
    if (!json) out(`${says}: ${states} states, ${steps} steps, depth ${depth}, in ${tookMs} ms: ${verdict}\n`);
    return { instance: says, ok, states, steps, depth, tookMs };
  });
  const ok = results.every((result) => result.ok);
  if (json) out(`${JSON.stringify({ lab: name, ok, instances: results })}\n`);
  return ok ? 0 : 1;
}

/** Finds the shortest trace in which a mutant violates an invariant, and plays it as a scenario. */
async function counterexample({ name, mutants }: Protocol, wanted: string, options: LabOptions, output: Output): Promise<number> {
  const mutant = mutants.find((candidate) => candidate.name === wanted);
  if (mutant === undefined) {
    const names = mutants.map((candidate) => candidate.name).join(', ');
    throw new UsageError(`${name} has no mutant "${wanted}"; it has ${names}`, { next: `Run: ./regent lab ${name} --list` });
  }
  if (!output.quiet && !output.json) output.err('searching …\n');
  const { counterexample: found, states } = search(mutant);
  if (found === null) {
    output.err(`regent: no counterexample within the bounds, in ${states} states\n`);
    return 1;
  }
  await show(scenarioOf(mutant, found), options, output);
  return 0;
}

async function show(scenario: Scenario, options: LabOptions, output: Output): Promise<number> {
  if (options.inspect === true) return inspect(scenario, options, output);
  if (output.json) {
    const { frames } = play(scenario);
    output.out(`${JSON.stringify({ scenario: scenario.name, about: scenario.about, steps: frames })}\n`);
    return 0;
  }
  const isPlayed = options.auto !== true && process.stdin.isTTY === true && process.stdout.isTTY === true;
  if (isPlayed) await playInTerminal(scenario, output, options.free === true);
  else if (options.free === true) await playFromInput(scenario, output);
  else {
    const { frames } = play(scenario);
    const text = options.brief === true ? briefText : frameText;
    output.out(headText(scenario) + frames.map((frame) => text(frame, frames.length)).join(''));
  }
  return 0;
}

/** Serves the scenario in the inspector until interrupted. */
async function inspect(scenario: Scenario, { port }: LabOptions, { out, err, json, quiet }: Output): Promise<number> {
  const number = integerOption('port', port, 0, 65_535);
  const interrupted = untilInterrupted();
  const { startLab } = await import('../lab/live-lab.ts');
  const running = await startLab(scenario, number);
  out(json ? `${JSON.stringify({ url: running.url })}\n` : `inspector: ${running.url}\n`);
  if (!quiet && !json) err('Step through the scenario or choose any move in the page. Press Ctrl-C to stop.\n');
  await interrupted;
  await running.close();
  return 0;
}
