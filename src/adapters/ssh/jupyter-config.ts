/** The files that configure Jupyter in a container. */
import { jupyterPort } from '../../domain/jupyter/jupyter-route.ts';
import { notebookDirMountPoint } from '../../domain/mesos/task-info.ts';
import type { Node } from '../../ports/node-shell.ts';
import type { NodeFile } from './credentials.ts';

export interface JupyterOptions {
  /** Token of Jupyter's REST API and pages. Read at each use, because it can be rotated. */
  readonly jupyterToken: string;
  /** Whether this daemon is active. A deposed daemon's token may be revoked, so it must not install it. Default: active. */
  readonly isActive?: () => boolean;
  /** The same in all containers, so that a browser's session survives a failover. */
  readonly cookieSecret: string;
  /** Set while logins are on. Jupyter then takes the user of a gateway's request from a header that this key authenticates. */
  readonly identityKey?: string | undefined;
  /** Other origins whose pages may use Jupyter. Default: none. */
  readonly allowedOrigins?: readonly string[];
  /** Starts and ends with a slash. Default: `/`. */
  readonly baseUrl?: string;
  /** Which kernels save their variables. Default: those that load the extension. */
  readonly checkpoints?: 'opt-in' | 'all';
  /** Whether Jupyter's root is a folder of the host. Default: it is on the share. */
  readonly hasNotebookDir?: boolean;
  /** For these three settings, container/settings.py has the defaults. */
  readonly keepOutputs?: 'on' | 'off' | undefined;
  readonly versionsSizeMib?: number | undefined;
  readonly timezone?: string | undefined;
}

/** Served by regent_standby.py. */
export const controlSocket = '/run/regent/jupyter/control';

export const jupyterFiles = {
  cookieSecret: '/etc/regent/jupyter_cookie_secret',
  config: '/etc/regent/jupyter_server_config.json',
} as const;

export function jupyterConfigFiles(node: Node, options: JupyterOptions): readonly NodeFile[] {
  const { cookieSecret, checkpoints = 'opt-in', keepOutputs = '', versionsSizeMib = '', timezone = '' } = options;
  return [
    { path: '/etc/regent/checkpoints', text: checkpoints, mode: '644' },
    { path: '/etc/regent/keep-outputs', text: keepOutputs, mode: '644' },
    { path: '/etc/regent/versions-size', text: String(versionsSizeMib), mode: '644' },
    { path: '/etc/regent/timezone', text: timezone, mode: '644' },
    { path: '/etc/regent/identity-key', text: options.identityKey ?? '', mode: '600', owner: 'regent' },
    { path: jupyterFiles.cookieSecret, text: cookieSecret, mode: '600', owner: 'regent' },
    { path: jupyterFiles.config, text: jupyterConfig(node.address, options), mode: '600', owner: 'regent' },
  ];
}

function jupyterConfig(address: string, options: JupyterOptions): string {
  const { jupyterToken: token, allowedOrigins = [], baseUrl = '/', hasNotebookDir = false } = options;
  return JSON.stringify({
    ServerApp: {
      ip: address,
      port: jupyterPort,
      port_retries: 0,
      ...(baseUrl !== '/' && { base_url: baseUrl }),
      // Its real path, not /shared: Jupyter refuses to serve a file whose path resolves to outside of its root.
      root_dir: hasNotebookDir ? notebookDirMountPoint : '/mnt/regent/share/notebooks',
      allow_remote_access: true,
      cookie_secret_file: jupyterFiles.cookieSecret,
      // The origin of the gateway's address is always allowed.
      ...(allowedOrigins.length > 0 && {
        allow_origin_pat: allowedOrigins.map((origin) => origin.replaceAll('.', '\\.')).join('|'),
        allow_credentials: true,
      }),
    },
    IdentityProvider: { token },
    LabApp: { workspaces_dir: '/shared/.jupyter/workspaces', user_settings_dir: '/shared/.jupyter/user-settings' },
  });
}
