/** Parses Calico's selectors (Calico documentation, "Selectors") into predicates on label sets. */

type Labels = ReadonlyMap<string, string>;
export type Predicate = (labels: Labels) => boolean;

export class SelectorError extends Error {
  override readonly name = 'SelectorError';
}

const token = /\s*(?:(\|\||&&|==|!=|!|\(|\)|\{|\}|,)|"([^"]*)"|'([^']*)'|([a-zA-Z0-9_./-]+))/y;

/** Bounds the parser's recursion, so that a malicious selector cannot overflow the stack. Real selectors nest a few levels. */
const maxDepth = 200;

interface Token {
  readonly kind: 'sign' | 'string' | 'word';
  readonly text: string;
}

function tokenize(text: string): readonly Token[] {
  const tokens: Token[] = [];
  token.lastIndex = 0;
  while (text.slice(token.lastIndex).trim() !== '') {
    const at = token.lastIndex;
    const match = token.exec(text);
    if (match === null) throw new SelectorError(`invalid selector at position ${at}: ${text.slice(at, at + 20)}`);
    const [, sign, double, single, word] = match;
    if (sign !== undefined) tokens.push({ kind: 'sign', text: sign });
    else if (word !== undefined) tokens.push({ kind: 'word', text: word });
    else tokens.push({ kind: 'string', text: double ?? single ?? '' });
  }
  return tokens;
}

export const namespaceLabel = 'projectcalico.org/namespace';
export const serviceAccountLabel = 'projectcalico.org/serviceaccount';

/** An endpoint inherits the labels of its namespace and its service account under a prefix. A further label shows that it has one. */
const owners = {
  namespace: { prefix: 'pcns.', label: namespaceLabel },
  serviceAccount: { prefix: 'pcsa.', label: serviceAccountLabel },
} as const;

export type Owner = keyof typeof owners;

/** The arguments of `parseSelector`. */
export type Condition = readonly [text: string, owner?: Owner | undefined, allOf?: Owner | null];

type Scope = { readonly [Field in 'selector' | 'namespaceSelector' | 'serviceAccountSelector']?: string | undefined };

/**
 * The conditions under which a policy selects an endpoint, apart from the namespace that the policy is in. Calico joins the selectors.
 * In a global policy, it then narrows every `all()`, also that of `selector`, to endpoints that have a namespace or a service account.
 */
export function conditionsOfScope(
  { selector = '', namespaceSelector = '', serviceAccountSelector = '' }: Scope,
  isGlobal: boolean,
): readonly Condition[] {
  const namespaces: readonly Condition[] = isGlobal && namespaceSelector !== '' ? [[namespaceSelector, 'namespace', 'namespace']] : [];
  const accounts: readonly Condition[] =
    serviceAccountSelector === '' ? [] : [[serviceAccountSelector, 'serviceAccount', isGlobal ? 'serviceAccount' : null]];
  const further = [...namespaces, ...accounts];
  return [[selector, undefined, further[0]?.[2] ?? null], ...further];
}

/**
 * @param owner for a selector of namespaces or service accounts. The predicate still takes the endpoint's labels.
 * @param allOf what an endpoint must have to match `all()`
 * @throws {SelectorError}
 */
export function parseSelector(text: string, owner?: Owner, allOf: Owner | null = owner ?? null): Predicate {
  const prefix = owner === undefined ? '' : owners[owner].prefix;
  const tokens = tokenize(text);
  let at = 0;
  let depth = 0;
  const peek = (): Token | undefined => tokens[at];
  const fail = (expected: string): never => {
    throw new SelectorError(
      `invalid selector "${text}": ${expected} expected${peek() === undefined ? ' at its end' : ` before ${peek()?.text}`}`,
    );
  };
  const take = (kind: Token['kind'], wanted: string): boolean => {
    if (peek()?.kind !== kind || peek()?.text !== wanted) return false;
    at += 1;
    return true;
  };
  const expect = (kind: Token['kind'], description: string): string => {
    const found = peek();
    if (found?.kind !== kind) return fail(description);
    at += 1;
    return found.text;
  };
  const takeSign = (sign: string): boolean => take('sign', sign);
  const takeWord = (word: string): boolean => take('word', word);
  const expectSign = (sign: string): boolean => takeSign(sign) || fail(sign);
  const expectWord = (): string => expect('word', 'a label');
  const expectString = (): string => expect('string', 'a quoted value');

  function parseOr(): Predicate {
    const parts = [parseAnd()];
    while (takeSign('||')) parts.push(parseAnd());
    return parts.length === 1 ? (parts[0] as Predicate) : (labels) => parts.some((part) => part(labels));
  }

  function parseAnd(): Predicate {
    const parts = [parseNested()];
    while (takeSign('&&')) parts.push(parseNested());
    return parts.length === 1 ? (parts[0] as Predicate) : (labels) => parts.every((part) => part(labels));
  }

  function parseNested(): Predicate {
    depth += 1;
    if (depth > maxDepth) throw new SelectorError(`invalid selector: nested more than ${maxDepth} deep`);
    const parsed = parseTerm();
    depth -= 1;
    return parsed;
  }

  function parseTerm(): Predicate {
    if (takeSign('!')) {
      const inner = parseNested();
      return (labels) => !inner(labels);
    }
    if (takeSign('(')) {
      const inner = parseOr();
      expectSign(')');
      return inner;
    }
    const word = expectWord();
    if (takeSign('(')) {
      if (word === 'has') {
        const label = prefix + expectWord();
        expectSign(')');
        return (labels) => labels.has(label);
      }
      expectSign(')');
      if (word === 'all') return (labels) => allOf === null || labels.has(owners[allOf].label);
      if (word === 'global') return (labels) => !labels.has(namespaceLabel);
      return fail('all(), global() or has(label)');
    }
    return compare(prefix + word);
  }

  function compare(label: string): Predicate {
    if (takeSign('==')) {
      const value = expectString();
      return (labels) => labels.get(label) === value;
    }
    if (takeSign('!=')) {
      const value = expectString();
      return (labels) => labels.get(label) !== value;
    }
    if (takeWord('contains')) {
      const value = expectString();
      return (labels) => labels.get(label)?.includes(value) === true;
    }
    if (takeWord('starts')) {
      if (!takeWord('with')) fail('with');
      const value = expectString();
      return (labels) => labels.get(label)?.startsWith(value) === true;
    }
    if (takeWord('ends')) {
      if (!takeWord('with')) fail('with');
      const value = expectString();
      return (labels) => labels.get(label)?.endsWith(value) === true;
    }
    const isNegated = takeWord('not');
    if (!takeWord('in')) return fail('an operator');
    expectSign('{');
    const values = new Set<string>();
    while (peek()?.kind === 'string') {
      values.add(expectString());
      if (!takeSign(',')) break;
    }
    expectSign('}');
    // A missing label is in no set, so it satisfies every `not in`.
    return (labels) => {
      const value = labels.get(label);
      return (value !== undefined && values.has(value)) !== isNegated;
    };
  }

  if (tokens.length === 0) return () => true;
  const predicate = parseOr();
  if (at < tokens.length) fail('&& or ||');
  return predicate;
}
