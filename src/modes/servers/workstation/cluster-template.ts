/** The cluster.yaml that `init` writes. */
import { exampleEntry } from '../../../config/example.ts';
import { settingSpecs } from '../../../domain/settings.ts';
import { inapplicable } from './cluster-file.ts';

/** `floating-address` is required, and only `none` is valid at every site. */
const initialValues: Readonly<Record<string, unknown>> = { name: 'regent', hosts: [], 'floating-address': 'none' };

/** `deploy` accepts these, but decides them itself or does not use them. */
const unused = ['tls', 'endpoint', 'credentials'];

const header = `# For \`regent deploy\`. List at least three servers in hosts, as in [admin@192.0.2.11, admin@192.0.2.12, admin@192.0.2.13].
# Set floating-address, unless a load balancer is in front of them: with none, Jupyter's URL depends on one host.
# If the servers lack Mesos or Calico, set the packages or the embedded engines. All other keys are optional.
`;

export function clusterTemplate(): string {
  const specs = settingSpecs.filter(({ flag }) => !(flag in inapplicable) && !unused.includes(flag));
  const first = specs.filter(({ flag }) => flag in initialValues).map((spec) => exampleEntry(spec, initialValues[spec.flag]));
  const optional = specs
    .filter(({ flag }) => !(flag in initialValues))
    .toSorted((one, other) => Number(other.commands.includes('deploy')) - Number(one.commands.includes('deploy')));
  const topics = [...Map.groupBy(optional, ({ heading }) => heading)].flatMap(([heading, group]) => [
    `# ---- ${heading.replace(/:$/, '')} ----\n`,
    ...group.map((spec) => exampleEntry(spec)),
  ]);
  return [header, ...first, ...topics].join('\n');
}
