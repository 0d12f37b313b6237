import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';

interface RuleFile {
  readonly groups: readonly { readonly rules: readonly { readonly alert: string; readonly expr: string }[] }[];
}

export const rulesFile = join(import.meta.dirname, '../../docs/alerts.yml');
/** `rules` apply to every cluster, `serverRules` only to one that is deployed on servers. */
export const [rules = [], serverRules = []] = (parse(readFileSync(rulesFile, 'utf8')) as RuleFile).groups.map((group) => group.rules);
