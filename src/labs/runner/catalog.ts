/** Finds a lab, a scenario or a mutant by the name that the user typed. An unknown name is a `UsageError` that lists the known ones. */
import { UsageError } from '../../domain/errors.ts';
import type { LabMutant } from '../engine/mutant.ts';
import type { Scenario } from '../engine/scenario.ts';
import { protocols, type Protocol } from '../labs.ts';

const namesOf = (all: readonly { readonly name: string }[]): string => all.map(({ name }) => name).join(', ');

export function protocolNamed(name: string | undefined): Protocol {
  const protocol = protocols.find((candidate) => candidate.name === name);
  if (protocol !== undefined) return protocol;
  throw new UsageError(`there is no lab "${name ?? ''}"; there are ${namesOf(protocols)}`, { next: 'Run: ./regent lab raft' });
}

/** @param wanted default: the first scenario */
export function scenarioNamed({ name, scenarios }: Protocol, wanted: string | undefined): Scenario {
  const scenario = wanted === undefined ? scenarios[0] : scenarios.find((candidate) => candidate.name === wanted);
  if (scenario !== undefined) return scenario;
  throw new UsageError(`${name} has no scenario "${wanted}"; it has ${namesOf(scenarios)}`, { next: `Run: ./regent lab ${name} --list` });
}

export function mutantNamed({ name, mutants }: Protocol, wanted: string): LabMutant {
  const mutant = mutants.find((candidate) => candidate.name === wanted);
  if (mutant !== undefined) return mutant;
  throw new UsageError(`${name} has no mutant "${wanted}"; it has ${namesOf(mutants)}`, { next: `Run: ./regent lab ${name} --list` });
}
