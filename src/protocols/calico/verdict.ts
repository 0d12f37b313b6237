/**
 * Evaluates Calico's policies for a TCP connection over IPv4 (Calico documentation, "Tiers", "Global network policy"). A condition that
 * cannot be evaluated here, such as a source port, is resolved in favour of allowing the traffic.
 */
import { isWithin } from './ipam.ts';
import { profileOf, type EntityRule, type PolicySpec, type ProfileSpec, type Resource, type Rule } from './resources.ts';
import { conditionsOfScope, namespaceLabel, parseSelector, SelectorError, serviceAccountLabel, type Owner } from './selector.ts';

export interface Policies {
  readonly tiers: readonly Resource<{ readonly order?: number; readonly defaultAction?: string }>[];
  /** The global policies and those of the endpoint's namespace. */
  readonly policies: readonly Resource<PolicySpec>[];
  readonly profiles: readonly Resource<ProfileSpec>[];
  /** Network sets, which assign labels to host addresses. */
  readonly networkSets: readonly Resource<{ readonly nets?: readonly string[] }>[];
}

export type Labels = Readonly<Record<string, string>>;
export type Direction = 'ingress' | 'egress';

/** One end of a connection. An endpoint of the network has `labels`, and a host has none. */
export interface Party {
  readonly address?: string;
  readonly port?: number;
  readonly labels?: Labels;
}

export interface Verdict {
  readonly isAllowed: boolean;
  /** False if no rule matched, so that the default applied. */
  readonly isExplicit: boolean;
  /** Such as `the policy NAME` or `the profile NAME`. */
  readonly by: string;
  /** The last policy whose `Pass` skipped the rest of its tier. */
  readonly passedBy?: string;
}

/** If the network has no profile yet, the one that its first endpoint will create is assumed. */
function profileIn({ profiles }: Policies, network: string): ProfileSpec {
  return profiles.find(({ metadata }) => metadata.name === network)?.spec ?? profileOf(network);
}

/** Adds the labels that Calico gives every endpoint of the network, for one that does not exist yet. */
function endpointLabels(profile: ProfileSpec, own: Labels): Labels {
  return { ...profile.labelsToApply, [namespaceLabel]: 'default', 'projectcalico.org/orchestrator': 'cni', ...own };
}

/** The policies of a tier that select an endpoint of `network` with these labels, in the order of evaluation. */
export function applicablePolicies(all: Policies, network: string, own: Labels, direction: Direction, tier: string): Policies['policies'] {
  const labels = endpointLabels(profileIn(all, network), own);
  return inOrder(all.policies).filter(
    (policy) => (policy.spec.tier ?? 'default') === tier && governs(policy.spec, direction) && appliesTo(policy, labels),
  );
}

function appliesTo({ metadata, spec }: Resource<PolicySpec>, labels: Labels): boolean {
  if (spec.doNotTrack === true || spec.preDNAT === true) return false;
  return conditionsOfScope(spec, metadata.namespace === undefined).every(([text, owner, allOf]) => selects(text, labels, owner, allOf));
}

function governs({ types, ingress = [], egress = [] }: PolicySpec, direction: Direction): boolean {
  if (types !== undefined) return types.includes(direction === 'ingress' ? 'Ingress' : 'Egress');
  return direction === 'ingress' ? ingress.length > 0 || egress.length === 0 : egress.length > 0;
}

/** The verdict at the source for `egress`, and at the destination for `ingress`. */
export function verdictOf(all: Policies, network: string, direction: Direction, source: Party, destination: Party): Verdict {
  const profile = profileIn(all, network);
  const labelled = (party: Party): LabelledParty => ({
    ...party,
    labelSets: [
      ...(party.labels === undefined ? [] : [endpointLabels(profile, party.labels)]),
      ...all.networkSets
        .filter(({ spec }) => (spec.nets ?? []).some((net) => party.address !== undefined && isWithin(party.address, net)))
        .map(({ metadata: { labels, namespace } }) => ({ ...labels, ...(namespace !== undefined && { [namespaceLabel]: namespace }) })),
    ],
  });
  const [from, to] = [labelled(source), labelled(destination)];
  const firstAction = (rules: readonly Rule[] | undefined, namespace?: string): Rule['action'] | undefined =>
    rules?.find((rule) => rule.action !== 'Log' && matches(rule, from, to, namespace))?.action;
  const own = (direction === 'ingress' ? destination : source).labels ?? {};

  let passed: Pick<Verdict, 'passedBy'> = {};
  for (const tier of inOrder(all.tiers)) {
    const actions = applicablePolicies(all, network, own, direction, tier.metadata.name).map(({ metadata, spec }) => ({
      by: `the policy ${metadata.name}`,
      action: firstAction(spec[direction], metadata.namespace),
    }));
    const first = actions.find(({ action }) => action !== undefined);
    if (first?.action === 'Pass') passed = { passedBy: first.by };
    else if (first !== undefined) return { isAllowed: first.action === 'Allow', isExplicit: true, by: first.by, ...passed };
    else if (actions.length > 0 && tier.spec.defaultAction !== 'Pass')
      return { isAllowed: false, isExplicit: false, by: actions.map(({ by }) => by).join(' or '), ...passed };
  }
  const action = firstAction(profile[direction]);
  return { isAllowed: action === 'Allow', isExplicit: action !== undefined, by: `the profile ${network}`, ...passed };
}

/** Names the policy or profile that lets an endpoint of `network` with these labels reach the target; `null` if it is denied. */
export function allowedBy(target: Party, policies: Policies, network: string, labels: Labels): string | null {
  const { isAllowed, by } = verdictOf(policies, network, 'egress', { labels }, target);
  return isAllowed ? by : null;
}

function inOrder<T extends Resource<{ readonly order?: number }>>(resources: readonly T[]): readonly T[] {
  return resources.toSorted((one, other) => {
    const [a, b] = [one.spec.order ?? Infinity, other.spec.order ?? Infinity];
    return a === b ? (one.metadata.name < other.metadata.name ? -1 : 1) : a - b;
  });
}

function selects(selector: string | undefined, labels: Labels, owner?: Owner, allOf?: Owner | null): boolean {
  try {
    return parseSelector(selector ?? '', owner, allOf)(new Map(Object.entries(labels)));
  } catch (error) {
    if (error instanceof SelectorError) return false;
    throw error;
  }
}

const isTcp = (protocol: string | number): boolean => /^(tcp|6)$/i.test(String(protocol));

interface LabelledParty extends Party {
  readonly labelSets: readonly Labels[];
}

/** @param namespace that of the rule's policy, unless it is global */
function matches(rule: Rule, from: LabelledParty, to: LabelledParty, namespace: string | undefined): boolean {
  const { action, ipVersion, protocol, notProtocol, source = {}, destination = {} } = rule;
  if (ipVersion === 6) return false;
  if (protocol !== undefined && !isTcp(protocol)) return false;
  if (notProtocol !== undefined && isTcp(notProtocol)) return false;
  const conditions = [...conditionsOf(source, from, namespace), ...conditionsOf(destination, to, namespace)];
  return conditions.every((holds) => holds ?? action !== 'Deny');
}

/** Without a `namespaceSelector`, the selectors of a namespaced policy match only in its own namespace. */
function isPeer({ selector, namespaceSelector, serviceAccounts = {} }: EntityRule, labels: Labels, namespace: string | undefined): boolean {
  const { names = [] } = serviceAccounts;
  return (
    selects(selector, labels) &&
    selects(namespaceSelector, labels, 'namespace') &&
    (namespaceSelector !== undefined || namespace === undefined || labels[namespaceLabel] === namespace) &&
    selects(serviceAccounts.selector, labels, 'serviceAccount') &&
    (names.length === 0 || names.includes(labels[serviceAccountLabel] ?? ''))
  );
}

/** Whether each of the entity's conditions holds; `undefined` if that is unknown. */
function conditionsOf(
  entity: EntityRule,
  { address, port, labelSets }: LabelledParty,
  namespace: string | undefined,
): readonly (boolean | undefined)[] {
  const isSelected = labelSets.some((labels) => isPeer(entity, labels, namespace));
  const { nets = [], notNets = [], ports = [], notPorts = [] } = entity;
  const known: Readonly<Record<string, boolean>> = {
    selector: isSelected,
    namespaceSelector: isSelected,
    serviceAccounts: isSelected,
    notSelector: (namespace === undefined || isSelected) && !labelSets.some((labels) => selects(entity.notSelector, labels)),
    ...(address !== undefined && {
      nets: nets.some((net) => isWithin(address, net)),
      notNets: !notNets.some((net) => isWithin(address, net)),
    }),
    ...(port !== undefined && {
      ports: ports.some((range) => isInRange(port, range)),
      notPorts: !notPorts.some((range) => isInRange(port, range)),
    }),
  };
  return Object.keys(entity).map((condition) => known[condition]);
}

function isInRange(port: number, range: number | string): boolean {
  const [from, to = from] = String(range).split(':').map(Number);
  return from !== undefined && to !== undefined && from <= port && port <= to;
}
