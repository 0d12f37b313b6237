/** The main paths through the container, failover and cluster statecharts. */
import type { Outline } from '#inspector/chart/outline.ts';
import type { MachineDefinition } from '#inspector/feed-format.ts';

/** A clockwise loop: launch at the top, etcd and leadership in the middle, replacement at the bottom. */
const container: Outline = {
  width: 1_110,
  height: 630,
  main: {
    awaitingOffer: [0, 10],
    offered: [320, 10],
    launching: [640, 10],
    'alive.provisioning': [120, 150],
    'alive.savingHostKey': [400, 150],
    'alive.joiningEtcd': [690, 150],
    'alive.member.follower': [136, 325],
    'alive.member.leader.promoting': [430, 325],
    'alive.member.leader.hostingJupyter': [700, 325],
    'alive.member.leader.demoting': [430, 420],
    lost: [640, 570],
    replacing: [320, 570],
  },
  side: {
    retryingOffer: [160, 66],
    adopting: [950, 10],
    'alive.retryingProvision': [190, 214],
    'alive.retryingSave': [470, 214],
    unreachable: [955, 330],
    evicting: [955, 330],
    abandoned: [955, 330],
    stoppingWithFramework: [955, 330],
    retryingCleanup: [10, 570],
    backingOff: [10, 570],
    '*': [955, 330],
    'alive.*': [190, 214],
    'alive.member.*': [136, 420],
    'alive.member.leader.*': [700, 420],
  },
};

/** A clockwise loop that is low enough for a laptop's screen: closing at the top, fencing in the middle, opening at the bottom. */
const failover: Outline = {
  width: 1_110,
  height: 440,
  main: {
    resuming: [0, 10],
    serving: [270, 10],
    closingRoute: [760, 10],
    'fencingOldJupyter.gateways': [440, 190],
    'fencingOldJupyter.oldJupyter': [606, 190],
    'fencingOldJupyter.newLease': [772, 190],
    'fencingOldJupyter.oldLease': [938, 190],
    startingJupyter: [860, 380],
    openingRoute: [480, 380],
    confirmingLeader: [130, 380],
  },
  side: { rereadingRoute: [0, 190] },
};

type Corner = Outline['main'][string];
interface Region {
  readonly frame: readonly [x: number, y: number, width: number, height: number];
  /** Positions relative to the frame's top left corner. `*` is the position of any other active state. */
  readonly states: Readonly<Record<string, Corner>>;
}

const onlyActive = (column: number): Region => ({ frame: [10 + 220 * column, 540, 210, 84], states: { '*': [30, 27] } });

/** A failover passes through the first five regions, in this order. */
const regions: Readonly<Record<string, Region>> = {
  leadership: { frame: [10, 28, 350, 226], states: { elected: [16, 66], electing: [16, 162], '*': [186, 162] } },
  route: { frame: [370, 28, 360, 226], states: { open: [16, 66], closed: [194, 66], unresponsive: [16, 162] } },
  membership: { frame: [740, 28, 360, 226], states: { complete: [16, 66], quorumLost: [194, 66], repairing: [16, 162], '*': [194, 162] } },
  hostnames: {
    frame: [10, 264, 540, 266],
    states: { upToDate: [16, 56], delayingPublish: [374, 56], publishing: [374, 200], checkingResult: [16, 200], '*': [195, 140] },
  },
  placement: {
    frame: [560, 264, 540, 266],
    states: { allPlaced: [16, 56], delayingLaunch: [374, 56], awaitingOffers: [374, 200], '*': [16, 208] },
  },
  ...Object.fromEntries(['session', 'storage', 'agents', 'maintenance', 'containers'].map((name, column) => [name, onlyActive(column)])),
};

function cornersOf(isSide: boolean): Outline['main'] {
  return Object.fromEntries(
    Object.entries(regions).flatMap(([name, { frame, states }]) =>
      Object.entries(states)
        .filter(([key]) => (key === '*') === isSide)
        .map(([key, [x, y]]): [string, Corner] => [`managing.${name}.${key}`, [frame[0] + x, frame[1] + y]]),
    ),
  );
}

const cluster: Outline = {
  width: 1_110,
  height: 634,
  main: cornersOf(false),
  side: cornersOf(true),
  frames: {
    managing: { x: 0, y: 0, width: 1_110, height: 634 },
    ...Object.fromEntries(
      Object.entries(regions).map(
        ([
          name,
          {
            frame: [x, y, width, height],
          },
        ]) => [`managing.${name}`, { x, y, width, height }],
      ),
    ),
  },
};

/** Each outline with its machine's id and some of its states, because another program may have a machine with the same id. */
const outlines: readonly (readonly [machineId: string, keys: readonly string[], outline: Outline])[] = [
  ['container', ['awaitingOffer', 'alive', 'replacing'], container],
  ['failover', ['serving', 'closingRoute', 'fencingOldJupyter'], failover],
  ['cluster', ['acquiringLease', 'managing'], cluster],
];

export function outlineOf({ machineId, root }: MachineDefinition): Outline | undefined {
  return outlines.find(([id, keys]) => id === machineId && keys.every((key) => root.states.some((state) => state.key === key)))?.[2];
}
