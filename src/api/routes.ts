/** Every route of the API. Each module in routes/ is listed here. */
import type { AnyRoute } from './route.ts';
import { getTokens, issueCredentials, openInspectorTunnel, openSshTunnel, revokeCredentials, signSshKey } from './routes/access.ts';
import { createBackup, listBackups, removeBackup } from './routes/backups.ts';
import { getDescription, getStatus, sendOrder, tearDown } from './routes/cluster.ts';
import { getSettings, listAgents, readLog, verifyCluster } from './routes/diagnostics.ts';
import { getHistory, getIncidentRecording, startSwitchover } from './routes/failovers.ts';
import { getHosts } from './routes/hosts.ts';
import { jobRoutes } from './routes/jobs.ts';
import { rotateKeys, rotateLoginKey, rotateTokens } from './routes/keys.ts';
import { getMetrics, getReadiness } from './routes/monitoring.ts';
import { testNotifications } from './routes/notifications.ts';
import { abortRollout, applyChange } from './routes/rollout.ts';
import { listSecrets, removeSecret, setSecret } from './routes/secrets.ts';
import { addUser, forgetGateway, listUsers, removeUser, resetUser, setUserRole } from './routes/users.ts';

export const routes: readonly AnyRoute[] = [
  getDescription,
  getStatus,
  sendOrder,
  tearDown,
  startSwitchover,
  getHistory,
  getIncidentRecording,
  applyChange,
  abortRollout,
  getTokens,
  signSshKey,
  openSshTunnel,
  openInspectorTunnel,
  issueCredentials,
  revokeCredentials,
  getHosts,
  listAgents,
  getSettings,
  readLog,
  verifyCluster,
  createBackup,
  listBackups,
  removeBackup,
  ...Object.values(jobRoutes),
  rotateKeys,
  rotateTokens,
  listSecrets,
  setSecret,
  removeSecret,
  rotateLoginKey,
  listUsers,
  addUser,
  setUserRole,
  resetUser,
  removeUser,
  forgetGateway,
  getMetrics,
  getReadiness,
  testNotifications,
];
