/** What the test suites need besides Node and the npm modules. */
import { defaultPackages } from '../../src/host/image/image.ts';
import { logToStderr } from '../../src/host/image/steps.ts';
import { installNeeds } from '../../src/host/needs/install.ts';
import { backupPrograms, type Needs, type Programs } from '../../src/host/needs/needs.ts';
import { missingPrivilege, requirePrivileges } from '../../src/host/needs/privileges.ts';
import { clusterPrograms } from '../../src/host/needs/cluster-host.ts';
import { readerPrograms } from '../../src/storage/glusterfs.ts';
import { dataPrograms, zooKeeperPrograms } from '../../src/modes/local/lifecycle/needs.ts';

interface TestNeeds extends Pick<Needs, 'programs' | 'page' | 'python'> {
  /** Everything that `up` installs, and the tools that build further images. */
  readonly cluster?: boolean;
}

const chromium = { '/usr/bin/chromium': 'chromium' };
const postgres = { pg_ctlcluster: 'postgresql' };
const prometheus = { prometheus: 'prometheus', promtool: 'promtool' };
const testHosts = { 'systemd-nspawn': 'systemd-container', 'mkfs.ext4': 'e2fsprogs' };
const uplink = { slirp4netns: 'slirp4netns' };
const features = { ...backupPrograms, ...dataPrograms, ...postgres };
const peers = { nginx: 'nginx', setfacl: 'acl', setfattr: 'attr' };
const contractTools = {
  ...dataPrograms,
  ...backupPrograms,
  ...prometheus,
  ...zooKeeperPrograms,
  ...chromium,
  nginx: 'nginx',
  openssl: 'openssl',
  setfacl: 'acl',
  strace: 'strace',
};

const withCluster = (programs: Programs): TestNeeds => ({ cluster: true, programs });

/** By tag. The other tags need nothing. */
export function needsByTag(): Readonly<Record<string, TestNeeds>> {
  const canRunCluster = missingPrivilege() === null;
  // Otherwise, a contract test whose tool is missing is skipped.
  const needsEveryTool = process.getuid?.() === 0 && process.env['REGENT_TEST_SKIP_MISSING'] !== '1';
  return {
    python: { python: true },
    scripts: { python: true, programs: { shellcheck: 'shellcheck', zsh: 'zsh', fish: 'fish' } },
    contract: { python: true, ...(needsEveryTool && { cluster: canRunCluster, programs: contractTools }) },
    browser: { page: true, cluster: canRunCluster, programs: { ...chromium, ...(canRunCluster && postgres) } },
    cluster: withCluster({}),
    mariadb: { programs: { mariadbd: 'mariadb-server-core', my_print_defaults: 'mariadb-client-core' } },
    compat: withCluster(chromium),
    journeys: withCluster({ ...features, ...testHosts, ...chromium }),
    rig: withCluster({ ...features, ...peers, ...prometheus, ...zooKeeperPrograms, ...chromium }),
    attacks: withCluster({ ...dataPrograms, ...chromium, dnsmasq: 'dnsmasq-base' }),
    hosts: withCluster({ ...testHosts, ...uplink, ...chromium }),
    soak: withCluster({ ...testHosts, ...postgres, ...chromium }),
    engines: withCluster({ ...features, ...peers, ...testHosts, ...chromium, ...zooKeeperPrograms }),
    vm: withCluster({ ...testHosts, ...uplink, 'qemu-system-x86_64': 'qemu-system-x86', 'qemu-img': 'qemu-utils' }),
  };
}

/** Installs what these tags need. @throws {MachineError} if that fails, or if a suite needs a cluster and a privilege is missing */
export async function installTestNeeds(tags: Iterable<string>): Promise<void> {
  const names = new Set(tags);
  // The whole suite includes that cluster's test, and its other tests need the image from the start.
  if (names.has('rig')) names.delete('cluster');
  const selected = Object.entries(needsByTag()).filter(([name]) => names.has(name));
  const [clusterSuite] = selected.find(([, { cluster }]) => cluster) ?? [];
  const hasCluster = clusterSuite !== undefined;
  if (hasCluster) requirePrivileges(`test ${clusterSuite}`);
  const needs: Needs = {
    programs: {
      ...(hasCluster && { ...clusterPrograms, ...readerPrograms, mmdebstrap: 'mmdebstrap' }),
      ...Object.fromEntries(selected.flatMap(([, { programs = {} }]) => Object.entries(programs))),
    },
    page: hasCluster || selected.some(([, { page }]) => page),
    python: hasCluster || selected.some(([, { python }]) => python),
    // For these, the runner builds the image beside its other steps.
    image: hasCluster && !['cluster', 'hosts', 'journeys'].some((name) => names.has(name)) ? defaultPackages : undefined,
  };
  const hasMode = 'NODE_ENV' in process.env;
  await installNeeds(needs, logToStderr);
  // Vite sets it while the image is built, and the tests would inherit it.
  if (!hasMode) delete process.env['NODE_ENV'];
}
