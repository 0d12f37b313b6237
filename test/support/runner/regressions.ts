/** The shortest tests of faults that lost data or gave access, from files that CI does not run with their suites. */

/**
 * For each file under test/, the beginnings of the titles of its tests or `describe` blocks. A file that runs itself again in a namespace
 * also needs the title of the test that does so. The files run in parallel, so they must not start a cluster.
 */
const titlesByFile: Readonly<Record<string, readonly string[]>> = {
  'cluster/attacks/egress': ['routed egress on'],
  'cluster/attacks/logins': ['attacks on logins'],
  'cluster/rig/data-folders': ['a later network mount is reported'],
  'cluster/rig/name-cache': ["reads another client's last write under a lock"],
  'cluster/rig/notebook-dir': [
    'a folder is refused if it holds a file that root uses',
    "the share's notebooks return after a crash",
    "a restore maps a folder's accounts by name",
    'a restore without names',
  ],
  'cluster/rig/server-forwarding': ["routes only the cluster's traffic"],
  'cluster/rig/share-cache': ['a brick that missed changes causes no stale read', 'a file that was replaced while a brick was down'],
  'cluster/rig/stale-reads': ["synced data is read after the writer's host is lost", 'a heal keeps a synced write'],
  'cluster/rig/storage-folder/apply': ['apply refuses a file in the share'],
  'cluster/rig/stuck-heal': ['links heal although only brick'],
  'contract/calico-isolation': ['an unlabelled endpoint is reported as open', 'an address alone does not identify an endpoint'],
  'contract/clean-brick': ['at any step, the brick cleanup'],
  'contract/logins': ['SSH logins in real containers', "in an earlier image, a user who links their public key to root's"],
  'contract/mesos-credentials': ["refuses the agents' principal everywhere else"],
  'jupyter/compat/variables': ['variables'],
  'jupyter/features/kernels': [
    'kernels in real containers',
    'cells run once and in order although their client closes at once',
    'a terminal gets what arrived before its client closed',
    'a terminal gets the input of a client that left before it was attached',
  ],
  'jupyter/features/outputs': [
    'kept outputs in real containers',
    'outputs follow a rename',
    'a read-only or damaged file is left alone',
    'unsaved code of a client without the plugin is offered',
    'neither a console nor a deleted cell reaches the file',
    'after Run All, a closed browser and a killed leader',
  ],
  'jupyter/features/share-errors': ['one failed lookup on the share'],
};

/** The titles by the file's path in the checkout. */
export const regressions: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries(titlesByFile).map(([name, titles]) => [`test/${name}.test.ts`, titles]),
);

/** These files start first, so that the others run while they wait. */
export const longestRegressions = /\/(outputs|stale-reads|variables)\.test/;

/** pytest's node ids of such tests that have the marker `slow`. */
export const pythonRegressions: readonly string[] = [
  'checkpoint/test_background_threads.py::test_a_frame_that_gets_new_columns_is_saved',
  'checkpoint/test_background_threads.py::test_subclasses_of_containers_are_saved',
  'checkpoint/test_failures.py::test_checkpoints_continue_after_an_interrupt_has_skipped_the_hook_after_a_cell',
  'checkpoint/test_failures.py::test_an_outage_of_the_share_during_a_save_keeps_the_saved_values',
  'checkpoint/test_isolation.py::test_an_unfinished_move_keeps_what_a_callback_has_changed_since_the_checkpoint',
  'checkpoint/test_releases.py::test_a_frame_that_pandas_2_saved_is_right_in_pandas_3_or_has_a_reason',
  'packages/test_packages.py::test_a_backup_fails_if_it_misses_the_manifest',
].map((id) => `image/python/tests/${id}`);
