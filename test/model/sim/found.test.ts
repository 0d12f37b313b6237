// @tags ci
/** Regression tests: minimized schedules of simulation runs that once failed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { executeSchedule, formatLog } from './history.ts';
import type { Schedule, ScheduledFault } from './schedule.ts';

interface Regression {
  readonly what: string;
  readonly world: Omit<Schedule, 'rounds' | 'last'>;
  readonly strikes: readonly ScheduledFault[];
}

const regressions: readonly Regression[] = [
  {
    what: 'a Jupyter whose route is being opened during a resize is not stopped as a stray',
    world: { seed: 901826, size: 3, agents: 5, gateways: 3, standbys: 0 },
    strikes: [
      { atMs: 29299, fault: 'power-loss', seed: 1564337579 },
      { atMs: 37762, fault: 'scale', seed: 1680042901 },
      { atMs: 54617, fault: 'power-cut-hosts', seed: 361334444 },
      { atMs: 68215, fault: 'maintain-agent', seed: 634954535 },
    ],
  },
  {
    what: 'a lagging survivor whose log could not be read is not preferred to one whose etcd has restarted',
    world: { seed: 801001, size: 5, agents: 3, gateways: 1, standbys: 2 },
    strikes: [
      { atMs: 22999, fault: 'partition', seed: 1070769567 },
      { atMs: 32765, fault: 'crash-survivor', seed: 1835737593 },
    ],
  },
  {
    what: 'an intent that is being stored during a resize does not make the next daemon kill the container of its slot',
    world: { seed: 360003210, size: 3, agents: 3, gateways: 3, standbys: 0 },
    strikes: [
      { atMs: 22707, fault: 'rollout', seed: 999431673 },
      { atMs: 30996, fault: 'crash-survivor', seed: 2109186621 },
      { atMs: 32642, fault: 'scale', seed: 1681211796 },
      { atMs: 32859, fault: 'loss', seed: 16799065 },
      { atMs: 35986, fault: 'second-daemon', seed: 321825873 },
      { atMs: 48176, fault: 'kill-leader', seed: 1810775653 },
      { atMs: 49681, fault: 'remove-framework', seed: 1066501858 },
      { atMs: 50734, fault: 'freeze', seed: 30902969 },
    ],
  },
  {
    what: 'the simulated operator withdraws a drain that the daemon has accepted, but not stored yet',
    world: { seed: 104108433, size: 3, agents: 4, gateways: 1, standbys: 0 },
    strikes: [
      { atMs: 94996, fault: 'power-cut-hosts', seed: 1235254388 },
      { atMs: 98214, fault: 'drain', seed: 1413706744 },
      { atMs: 103290, fault: 'refusing-store', seed: 1189949886 },
    ],
  },
  {
    what: 'a resize that arrives while the replacements of all containers bootstrap starts no second etcd cluster',
    world: { seed: 801093, size: 5, agents: 3, gateways: 1, standbys: 0 },
    strikes: [
      { atMs: 20751, fault: 'slow-host', seed: 912780789 },
      { atMs: 24534, fault: 'bad-rollout', seed: 679693713 },
      { atMs: 27067, fault: 'kill-all', seed: 1345311889 },
      { atMs: 31828, fault: 'scale', seed: 465757679 },
    ],
  },
  {
    what: 'after the first election, one dead and one unreachable initial member do not cause the eviction of the others',
    world: { seed: 154, size: 7, agents: 4, gateways: 1, standbys: 0 },
    // This schedule also covers a second bug: an initial member whose etcd never started counted as joined, because etcd lists it.
    strikes: [
      { atMs: 1027, fault: 'cut-daemon', seed: 970354780 },
      { atMs: 3285, fault: 'kill-leader', seed: 1992155544 },
    ],
  },
  {
    what: 'the address of a container whose death is not yet reported belongs to the new container that received it',
    world: { seed: 4, size: 5, agents: 3, gateways: 1, standbys: 0 },
    strikes: [
      { atMs: 19948, fault: 'kill-leader', seed: 2082868632 },
      { atMs: 22112, fault: 'lose-agent', seed: 564270644 },
      { atMs: 24613, fault: 'kill-follower', seed: 1926038781 },
    ],
  },
  {
    what: 'an abandoned container that returns with its agent, while its replacement is delayed, is killed',
    world: { seed: 65, size: 5, agents: 3, gateways: 1, standbys: 0 },
    strikes: [
      { atMs: 23417, fault: 'kill-follower', seed: 590615215 },
      { atMs: 25394, fault: 'kill-leader', seed: 1814518491 },
      { atMs: 25952, fault: 'lose-agent', seed: 1035652345 },
      { atMs: 27474, fault: 'lose-agent', seed: 371595400 },
    ],
  },
  {
    what: 'a daemon that starts after the first election neither bootstraps again nor abandons the initial members',
    world: { seed: 795650711, size: 3, agents: 3, gateways: 2, standbys: 0 },
    strikes: [
      { atMs: 1319, fault: 'kill-daemon-midway', seed: 1895334423 },
      { atMs: 1715, fault: 'kill-follower', seed: 1078713582 },
    ],
  },
  {
    what: 'a daemon that resumes during a failover starts no Jupyter in a container that it is still provisioning',
    world: { seed: 17, size: 5, agents: 3, gateways: 1, standbys: 0 },
    strikes: [
      { atMs: 22806, fault: 'kill-majority', seed: 448466802 },
      { atMs: 23306, fault: 'pause', seed: 1421430262 },
    ],
  },
  {
    what: 'provisioning a container again after it was unreachable keeps the Jupyter that was routed there meanwhile',
    world: { seed: 100742, size: 3, agents: 4, gateways: 1, standbys: 0 },
    strikes: [{ atMs: 43796, fault: 'split', seed: 1675221106 }],
  },
  {
    what: 'a container whose agent returned before a late update reported it lost is reconciled and health-checked again',
    world: { seed: 47000031, size: 3, agents: 3, gateways: 1, standbys: 0 },
    strikes: [
      { atMs: 22250, fault: 'stray-jupyter', seed: 161232469 },
      { atMs: 22420, fault: 'slow', seed: 160243328 },
      { atMs: 27196, fault: 'cut-daemon', seed: 1480405911 },
      { atMs: 32573, fault: 'kill-gateway', seed: 1700228233 },
      { atMs: 34911, fault: 'kill-follower', seed: 1346485109 },
      { atMs: 43835, fault: 'freeze-daemon', seed: 55790022 },
      { atMs: 46187, fault: 'kill-master', seed: 2134193909 },
      { atMs: 52202, fault: 'partition', seed: 553209675 },
      { atMs: 62452, fault: 'kill-daemon', seed: 1734155552 },
      { atMs: 74809, fault: 'broken-ssh', seed: 1222403851 },
      { atMs: 76026, fault: 'kill-gateway', seed: 840984561 },
      { atMs: 76533, fault: 'partition', seed: 1259321874 },
      { atMs: 76537, fault: 'kill-daemon', seed: 731756670 },
      { atMs: 80888, fault: 'kill-agent', seed: 1737774859 },
      { atMs: 83223, fault: 'late-updates', seed: 1719185265 },
      { atMs: 83261, fault: 'hang-sshd', seed: 1766273642 },
      { atMs: 83284, fault: 'kill-jupyter', seed: 650582019 },
      { atMs: 87124, fault: 'freeze', seed: 191013750 },
    ],
  },
  {
    what: 'an etcd member is removed only after the member that was being added when the cluster scaled down',
    world: { seed: 103594, size: 3, agents: 3, gateways: 2, standbys: 0 },
    strikes: [
      { atMs: 24677, fault: 'scale', seed: 883141180 },
      { atMs: 51140, fault: 'kill-leader', seed: 1515852583 },
      { atMs: 56269, fault: 'kill-agent', seed: 1816961244 },
      { atMs: 58163, fault: 'cut-any', seed: 2121877126 },
      { atMs: 59717, fault: 'stall-stream', seed: 1165776553 },
      { atMs: 62081, fault: 'kill-majority', seed: 1393441884 },
      { atMs: 62682, fault: 'broken-ssh', seed: 2089855336 },
    ],
  },
  {
    what: 'after a pause, a new cluster is forced from the surviving initial member, and no second one is bootstrapped',
    world: { seed: 300124, size: 3, agents: 3, gateways: 2, standbys: 0 },
    strikes: [
      { atMs: 41936, fault: 'kill-follower', seed: 2055127856 },
      { atMs: 42885, fault: 'power-loss', seed: 2086791025 },
      { atMs: 44416, fault: 'pause', seed: 1010887989 },
      { atMs: 50425, fault: 'kill-majority', seed: 1797507109 },
    ],
  },
  {
    what: 'a new daemon keeps unreachable initial members before the first hostnames are stored: they may have a leader',
    world: { seed: 700000006, size: 7, agents: 3, gateways: 1, standbys: 1 },
    strikes: [{ atMs: 1246, fault: 'split', seed: 1101472343 }],
  },
  {
    what: 'initial members that become unreachable during their election are kept: clients may have written to them',
    world: { seed: 1, size: 3, agents: 4, gateways: 1, standbys: 0 },
    strikes: [
      { atMs: 46044, fault: 'power-loss', seed: 194128526 },
      { atMs: 54048, fault: 'split', seed: 28003565 },
    ],
  },
  {
    what: 'a container that is being evicted and died with its removed framework is reconciled until Mesos confirms that',
    world: { seed: 15, size: 3, agents: 4, gateways: 1, standbys: 0 },
    strikes: [
      { atMs: 49807, fault: 'remove-framework', seed: 1779663999 },
      { atMs: 51621, fault: 'lose-agent', seed: 1579627006 },
      { atMs: 54314, fault: 'scale', seed: 1952503391 },
    ],
  },
  {
    what: 'the daemon asks for a recovery if the host of the last survivor has lost power, and the advice restores the cluster',
    world: { seed: 5, size: 3, agents: 5, gateways: 1, standbys: 0 },
    strikes: [{ atMs: 21029, fault: 'power-cut-survivor', seed: 604630078 }],
  },
  {
    what: "an operator's confirmation during an automatic recovery forces no second cluster",
    world: { seed: 798426481, size: 3, agents: 3, gateways: 1, standbys: 2 },
    strikes: [
      { atMs: 28784, fault: 'partition-host', seed: 576422946 },
      { atMs: 31441, fault: 'power-cut-hosts', seed: 1776908308 },
      { atMs: 34240, fault: 'kill-majority', seed: 1677227962 },
    ],
  },
  {
    what: 'initial members that a daemon did not start before it exited are replaced',
    world: { seed: 798426466, size: 7, agents: 5, gateways: 1, standbys: 2 },
    strikes: [
      { atMs: 20618, fault: 'refuse-reports', seed: 1063708040 },
      { atMs: 21618, fault: 'maintain-agent', seed: 421491878 },
      { atMs: 22265, fault: 'power-loss', seed: 100692147 },
      { atMs: 32441, fault: 'bad-rollout', seed: 1482020008 },
      { atMs: 32483, fault: 'refuse-reports', seed: 326985658 },
      { atMs: 33363, fault: 'power-loss', seed: 2061538165 },
      { atMs: 39458, fault: 'loss', seed: 927748104 },
    ],
  },
  {
    what: "an operator's confirmation just after an automatic recovery forces no second cluster",
    world: { seed: 910000802, size: 7, agents: 4, gateways: 3, standbys: 2 },
    strikes: [
      { atMs: 1944, fault: 'partition-host', seed: 1560382454 },
      { atMs: 3675, fault: 'kill-majority', seed: 298559531 },
      { atMs: 19087, fault: 'kill-majority', seed: 2129230519 },
    ],
  },
  {
    what: 'a daemon that was frozen while it waited for Jupyter to load does not start it after another daemon took over',
    world: { seed: 830, size: 3, agents: 4, gateways: 3, standbys: 2 },
    strikes: [
      { atMs: 2729, fault: 'freeze-daemon', seed: 1556659824 },
      { atMs: 4247, fault: 'split', seed: 743124463 },
    ],
  },
  {
    what: 'an initial member is not killed while a new master has not reported on the others',
    world: { seed: 1759, size: 5, agents: 3, gateways: 1, standbys: 0 },
    strikes: [{ atMs: 1876, fault: 'power-cut-hosts', seed: 2001941876 }],
  },
  {
    what: 'an initial member is not killed while the others, which Mesos reports as running, do not respond over SSH',
    world: { seed: 59, size: 3, agents: 3, gateways: 1, standbys: 0 },
    strikes: [{ atMs: 1467, fault: 'power-cut-hosts', seed: 467221 }],
  },
  {
    what: 'a confirmation does not apply to the cluster that an earlier recovery forms during its survey',
    world: { seed: 310001996, size: 3, agents: 5, gateways: 1, standbys: 0 },
    strikes: [
      { atMs: 20099, fault: 'freeze-daemon', seed: 197885391 },
      { atMs: 22068, fault: 'interrupt-recovery', seed: 949603974 },
      { atMs: 41222, fault: 'slow-host', seed: 2137699261 },
    ],
  },
  {
    what: 'the death of a recovered survivor on an overloaded host is detected without a stretched delay',
    world: { seed: 330001924, size: 7, agents: 3, gateways: 3, standbys: 0 },
    strikes: [
      { atMs: 50927, fault: 'kill-daemon', seed: 381931883 },
      { atMs: 54626, fault: 'kill-majority', seed: 1420248174 },
      { atMs: 55683, fault: 'slow-host', seed: 1230012972 },
      { atMs: 71945, fault: 'crash-survivor', seed: 1395498643 },
    ],
  },
];

for (const { what, world, strikes } of regressions) {
  test(what, async () => {
    const history = await executeSchedule({ ...world, rounds: [{ strikes, overMs: 115_000, endMs: 300_000 }], last: [] });
    assert.equal(history.why, null, formatLog(history));
  });
}

test('initial members that a dead daemon never started do not block the recovery for ever', async () => {
  const first = [
    { atMs: 22982, fault: 'remove-framework', seed: 624024705 },
    { atMs: 27506, fault: 'refuse-reports', seed: 1021443512 },
    { atMs: 27557, fault: 'lagging-member', seed: 985088886 },
  ];
  const second = [
    { atMs: 302923, fault: 'power-cut-hosts', seed: 1831552072 },
    { atMs: 325817, fault: 'flaky', seed: 542937099 },
    { atMs: 334059, fault: 'kill-majority', seed: 368535060 },
    { atMs: 345148, fault: 'split', seed: 1402087393 },
    { atMs: 346346, fault: 'power-cut-hosts', seed: 156737771 },
  ];
  const rounds = [
    { strikes: first, overMs: 115_000, endMs: 300_000 },
    { strikes: second, overMs: 415_000, endMs: 600_000 },
  ];
  const history = await executeSchedule({ seed: 104107040, size: 3, agents: 4, gateways: 3, standbys: 0, rounds, last: [] });
  assert.equal(history.why, null, formatLog(history));
});

test('a container that died before its first contact is not confused with the successor at its address', async () => {
  const first = [
    { atMs: 21048, fault: 'remove-framework', seed: 1623004710 },
    { atMs: 22420, fault: 'split', seed: 1512087348 },
    { atMs: 29504, fault: 'loss', seed: 160199519 },
  ];
  const second = [
    { atMs: 301874, fault: 'refusing-store', seed: 309266617 },
    { atMs: 309680, fault: 'kill-leader', seed: 1227975120 },
    { atMs: 317451, fault: 'break-agent', seed: 126525213 },
    { atMs: 329632, fault: 'kill-majority', seed: 2032466373 },
    { atMs: 334147, fault: 'lose-agent', seed: 1330417830 },
    { atMs: 336524, fault: 'kill-all', seed: 1017265069 },
    { atMs: 337200, fault: 'kill-daemon', seed: 129547379 },
  ];
  const rounds = [
    { strikes: first, overMs: 115_000, endMs: 300_000 },
    { strikes: second, overMs: 415_000, endMs: 600_000 },
  ];
  const history = await executeSchedule({ seed: 798264997, size: 3, agents: 3, gateways: 1, standbys: 2, rounds, last: [] });
  assert.equal(history.why, null, formatLog(history));
});

test('a gateway in failsafe mode may reach a manually started Jupyter that the daemon has adopted', async () => {
  const strikes = [
    { atMs: 319289, fault: 'partition', seed: 1665891186 },
    { atMs: 319425, fault: 'cut-gateway', seed: 1312489289 },
    { atMs: 327439, fault: 'remove-framework', seed: 1206296652 },
    { atMs: 331911, fault: 'split', seed: 870866604 },
    { atMs: 334606, fault: 'stray-jupyter', seed: 1076469083 },
    { atMs: 344407, fault: 'lose-brick', seed: 1400315100 },
    { atMs: 346690, fault: 'rollout', seed: 883181427 },
    { atMs: 360914, fault: 'cut-gateway', seed: 2128497208 },
  ];
  const rounds = [
    { strikes: [], overMs: 115_000, endMs: 300_000 },
    { strikes, overMs: 415_000, endMs: 600_000 },
  ];
  const history = await executeSchedule({ seed: 910002162, size: 3, agents: 3, gateways: 3, standbys: 0, rounds, last: [] });
  assert.equal(history.why, null, formatLog(history));
});

test('an initial member is not killed while the others are unreachable, because they may have elected a leader unobserved', async () => {
  const strikes = [
    { atMs: 300345, fault: 'broken-ssh', seed: 727045929 },
    { atMs: 301349, fault: 'kill-all', seed: 1636103195 },
    { atMs: 303635, fault: 'power-cut-hosts', seed: 2073907781 },
  ];
  const rounds = [
    { strikes: [], overMs: 115_000, endMs: 300_000 },
    { strikes, overMs: 415_000, endMs: 600_000 },
  ];
  const history = await executeSchedule({ seed: 1103, size: 3, agents: 3, gateways: 1, standbys: 0, rounds, last: [] });
  assert.equal(history.why, null, formatLog(history));
});

const falseAlarms: readonly Regression[] = [
  {
    what: 'a removed member that outlives the voters does not have the only copy of the writes in their logs',
    world: { seed: 903046, size: 3, agents: 3, gateways: 1, standbys: 2 },
    strikes: [
      { atMs: 309429, fault: 'bad-rollout', seed: 630334845 },
      { atMs: 323202, fault: 'lose-agent', seed: 2098140184 },
      { atMs: 324820, fault: 'restart-lagging-survivors', seed: 3973779 },
    ],
  },
  {
    what: 'a backup whose date passes while a new daemon lists the repository is fresh to that daemon',
    world: { seed: 903000, size: 5, agents: 3, gateways: 1, standbys: 0 },
    strikes: [
      { atMs: 21133, fault: 'kill-all', seed: 1315882695 },
      { atMs: 38015, fault: 'late-updates', seed: 922044026 },
      { atMs: 57934, fault: 'pause', seed: 2028100039 },
      { atMs: 73447, fault: 'power-loss', seed: 1695263575 },
    ],
  },
  {
    what: 'a survivor that never learned of its removal is the voter of the cluster that is forced from it',
    world: { seed: 800973, size: 3, agents: 3, gateways: 3, standbys: 0 },
    strikes: [
      { atMs: 2491, fault: 'drain', seed: 1576444752 },
      { atMs: 314506, fault: 'lose-agent', seed: 1109915571 },
      { atMs: 322122, fault: 'pause', seed: 1967319188 },
      { atMs: 325643, fault: 'crash-survivor', seed: 1151351745 },
    ],
  },
  {
    what: 'a container in which Jupyter cannot start has no ready standby that a planned move would prefer',
    world: { seed: 910260, size: 3, agents: 4, gateways: 1, standbys: 0 },
    strikes: [
      { atMs: 22167, fault: 'second-daemon', seed: 155679648 },
      { atMs: 38601, fault: 'rollout', seed: 1247806473 },
      { atMs: 311260, fault: 'stray-jupyter', seed: 108134522 },
      { atMs: 329620, fault: 'partition-host', seed: 49363103 },
      { atMs: 332530, fault: 'broken-jupyter-here', seed: 1656951497 },
      { atMs: 353769, fault: 'slow-host', seed: 1747271369 },
    ],
  },
  {
    what: 'a clock that is set back while a new daemon lists the backups makes the last one look younger',
    world: { seed: 104109608, size: 7, agents: 4, gateways: 1, standbys: 2 },
    strikes: [
      { atMs: 34158, fault: 'kill-master', seed: 1620090907 },
      { atMs: 54959, fault: 'power-cut-survivor', seed: 32729162 },
      { atMs: 318605, fault: 'freeze-daemon', seed: 1182831503 },
      { atMs: 350267, fault: 'break-agent', seed: 906725402 },
    ],
  },
  {
    what: 'a fenced member of a cluster that a recovery has replaced does not forbid a bootstrap',
    world: { seed: 104110089, size: 7, agents: 3, gateways: 1, standbys: 0 },
    strikes: [
      { atMs: 4018, fault: 'half-tables', seed: 2035292965 },
      { atMs: 6223, fault: 'slow-host', seed: 669992266 },
      { atMs: 17632, fault: 'crash-survivor', seed: 578899237 },
      { atMs: 17840, fault: 'remove-framework', seed: 431468231 },
      { atMs: 307751, fault: 'kill-majority', seed: 292734301 },
      { atMs: 309524, fault: 'partition-host', seed: 1308324766 },
      { atMs: 310952, fault: 'slow', seed: 1218845632 },
      { atMs: 325391, fault: 'crash-survivor', seed: 1925585041 },
      { atMs: 325899, fault: 'interrupt-recovery', seed: 608556641 },
    ],
  },
  {
    what: 'a daemon that is deposed while it waits for sshd does not stop the routed Jupyter',
    world: { seed: 300004824, size: 3, agents: 3, gateways: 1, standbys: 2 },
    strikes: [
      { atMs: 301097, fault: 'slow-host', seed: 434299383 },
      { atMs: 313382, fault: 'partition-host', seed: 893773458 },
      { atMs: 314071, fault: 'kill-follower', seed: 762683615 },
    ],
  },
];

for (const { what, world, strikes } of falseAlarms)
  test(what, async () => {
    const rounds = [
      { strikes: strikes.filter(({ atMs }) => atMs < 300_000), overMs: 115_000, endMs: 300_000 },
      { strikes: strikes.filter(({ atMs }) => atMs >= 300_000), overMs: 415_000, endMs: 600_000 },
    ];
    const history = await executeSchedule({ ...world, rounds, last: [] });
    assert.equal(history.why, null, formatLog(history));
  });
