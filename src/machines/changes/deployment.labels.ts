import type { StateMeta } from '../shared/labels.ts';

const waiting = (name: string, waitsFor: string, operator: string): StateMeta => ({ name, tone: 'busy', waitsFor, operator });

const seeSsh = 'Check that `ssh` reaches every host.';
const seeJournal = "Read the journal of the part's units on the named host.";

export const deploymentLabels = {
  planning: waiting('checking the hosts', 'every host to pass the preflight', seeSsh),
  confirming: waiting('showing the plan', 'the operator to confirm', 'Answer the question, or pass --yes.'),
  locking: waiting('locking', 'the lock of every host', 'Wait for the other deploy to finish.'),
  supplying: waiting('uploading', 'packages, Regent and the node image to reach every host', "Check the hosts' package sources."),
  vacating: waiting('vacating a host', 'the storage to heal and the containers to move', 'Check `./regent status`.'),
  recording: waiting('recording the stage', 'every host to store the record', seeSsh),
  retiring: waiting('removing a host', 'its services to stop', seeJournal),
  starting: waiting('applying a part', 'files to be written and units to start', seeJournal),
  awaitingOthers: waiting('holding a restart', 'the other hosts to be healthy', 'Repair them, or pass --force.'),
  restarting: waiting('updating a host', 'its units to restart', seeJournal),
  verifying: waiting('verifying a part', 'the part to be healthy on every host', seeJournal),
  settling: waiting('waiting for Jupyter', 'healthy containers with the new settings', 'Check `./regent status`.'),
  deployed: { name: 'deployed', tone: 'good' },
  declined: { name: 'unchanged', tone: 'good' },
  failed: { name: 'failed', tone: 'bad' },
} as const satisfies Readonly<Record<string, StateMeta>>;
