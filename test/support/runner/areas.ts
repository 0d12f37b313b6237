/** The product's areas. Each has a case on a real cluster in CI, and `--changed` selects its tests by the paths of its sources. */
import type { StepName } from '../journey-steps.ts';

/** A step of a journey, or the test of a file whose title starts with these words. */
type ClusterCase = StepName | { readonly file: string; readonly title: string };

export interface Area {
  readonly commands: readonly string[];
  /** Matches the paths of the area's sources, of its test files, and of the files with their topics. */
  readonly paths: RegExp;
  readonly cases: readonly ClusterCase[];
}

const tutorial = (title: string): ClusterCase => ({ file: 'test/browser/cluster.test.ts', title });
const teamTutorial = (title: string): ClusterCase => ({ file: 'test/browser/team-tutorial.test.ts', title });
const smoke = (title: string): ClusterCase => ({ file: 'test/cluster/rig/smoke.test.ts', title });
const operator = (title: string): ClusterCase => ({ file: 'test/cluster/rig/operator.test.ts', title });

export const areas = {
  failover: {
    commands: ['up', 'status', 'verify', 'chaos'],
    paths: /^src\/(machines|actors|verify)\/|failover|failsafe|rig\/cluster/,
    cases: [tutorial('a cell that follows the tutorial survives'), smoke('C1 to C9 hold')],
  },
  'Mesos and Calico': { commands: [], paths: /mesos|calico|felix|cni|zookeeper/, cases: [smoke('C1 to C9 hold')] },
  gateway: { commands: ['gateway', 'token'], paths: /gateway/, cases: [operator('the token logs in at the gateway')] },
  notebooks: {
    commands: [],
    paths: /^image\/|provision\/image|contract\/image|jupyter\/features\/[^/]+\.test/,
    cases: [tutorial('notebooks, files and terminals work'), tutorial('after %pip install')],
  },
  kernels: { commands: [], paths: /kernel|checkpoint/, cases: [tutorial('a cell counts to 600'), 'local/upgrade'] },
  storage: {
    commands: [],
    paths: /storage|share|brick|heal\b|gluster|name-cache/,
    cases: [smoke('C1 to C9 hold'), 'servers/share-test', 'servers/power-cut', 'servers/stale-reads'],
  },
  inspector: {
    commands: ['inspect', 'history'],
    paths: /inspector|incident|browser\/[^/]+\.test/,
    cases: [tutorial("after a restart of the cluster, the tutorial's failover")],
  },
  installation: {
    commands: [],
    paths:
      /^(regent|package(-lock)?\.json|npm-lock\.json)$|^tools\/node\/|provision\/needs|\/needs\.ts$|launcher|test\/package\/[^/]+\.test/,
    cases: ['local/upgrade'],
  },
  // CI runs the same `up`, but outside a container.
  'Docker Compose': {
    commands: [],
    paths: /^(Dockerfile|\.dockerignore|compose\.yaml|container\/)|hosts\/compose|launcher\/container/,
    cases: [tutorial('a cell that follows the tutorial survives')],
  },
  upgrades: {
    commands: ['upgrade'],
    paths: /upgrade|(provision|local)\/versions|formats|boot-service/,
    cases: ['local/upgrade', 'servers/upgrade'],
  },
  jobs: { commands: ['jobs'], paths: /\b(jobs?|reports)\b/, cases: ['local/job'] },
  "notebooks' secrets": { commands: ['secrets'], paths: /secret/, cases: ['local/secrets', 'local/restore'] },
  notifications: {
    commands: ['notify'],
    paths: /notify|notification/,
    cases: ['local/notifications', teamTutorial('with the database stopped and the daemon killed')],
  },
  'rolling changes': { commands: ['apply', 'config'], paths: /apply|rollout|changes/, cases: ['local/apply', 'local/settings'] },
  egress: {
    commands: [],
    paths: /egress/,
    cases: ['local/egress', 'local/database', 'servers/egress', teamTutorial('an editor schedules a notebook')],
  },
  'quorum loss': {
    commands: ['recover', 'snapshot'],
    paths: /quorum|recover|snapshot|membership|etcd/,
    cases: ['local/quorum-loss', operator('recover forces a new cluster')],
  },
  backups: { commands: ['backup', 'restore'], paths: /backup|restore/, cases: ['local/backup', 'local/restore'] },
  'earlier versions': { commands: ['versions'], paths: /versions/, cases: ['local/restore'] },
  'local clusters': {
    commands: ['down'],
    paths: /targets\/local\/([^/]+$|(agents|control-plane|docker|host|lifecycle|network|settings|upkeep)\/)|rig\/lifecycle\.test/,
    cases: ['local/purge'],
  },
  'a folder as the share': { commands: [], paths: /local\/share\/|storage-folder/, cases: ['local/storage'] },
  'notebook folder': {
    commands: [],
    paths: /notebook[-_]dir|file-operations|host-paths|host-folders|regent_jupyter\/contents/,
    cases: ['local/notebook-dir'],
  },
  'data folders': {
    commands: [],
    paths: /data[-_](folders|entries|checks)|regent_jupyter\/(container\/)?data/,
    cases: ['local/data', 'servers/data'],
  },
  logins: { commands: ['users'], paths: /logins|oidc|users|accounts/, cases: ['local/logins'] },
  security: {
    commands: ['rotate', 'credentials'],
    paths: /attacks|firewall|packet-rules|policy|confine|secret|tls|certificate|rotat/,
    cases: ['local/host-attacks', 'local/attacks', 'servers/security', operator('logs, inspect and rotate work')],
  },
  SSH: { commands: ['ssh', 'ssh-config', 'cp'], paths: /ssh/, cases: ['servers/commands'] },
  servers: {
    commands: ['deploy', 'undeploy'],
    paths: /targets\/servers|deploy|host-service/,
    cases: ['servers/upgrade', 'servers/commands', 'servers/power-cut', 'servers/undeploy'],
  },
  'existing clusters': {
    commands: ['run'],
    paths: /targets\/external|src\/api|contract\/api/,
    cases: [operator('status finds the cluster')],
  },
  maintenance: {
    commands: ['pause', 'resume', 'switchover', 'drain', 'undrain', 'rebalance', 'scale'],
    paths: /switchover|drain|evacuation|targets\/operations/,
    cases: ['pause and resume work', 'switchover works', 'drain empties an agent', 'scale adds a member'].map(operator),
  },
  monitoring: {
    commands: ['logs', 'report', 'doctor'],
    paths: /monitoring|metrics|alert|doctor/,
    cases: [operator('daemon and gateway serve metrics'), operator('the report has')],
  },
} satisfies Readonly<Record<string, Area>>;
