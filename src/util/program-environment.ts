/** Keeps the caller's locale and client settings away from Regent and from the programs whose results it reads. */

/** These would redirect docker and etcdctl, or conflict with their flags. `LANGUAGE` overrides `LC_ALL` for messages. */
const ignored = /^(DOCKER_(HOST|CONTEXT|TLS.*|CERT_PATH|API_VERSION)|ETCD(CTL|UTL)?_.*|LANGUAGE)$/;

export const ignoredVariables = (): readonly string[] => Object.keys(process.env).filter((name) => ignored.test(name));

/** For a program whose output, number format or sort order matters. */
export function programEnvironment(): NodeJS.ProcessEnv {
  const environment: NodeJS.ProcessEnv = { ...process.env, LC_ALL: 'C.UTF-8' };
  for (const name of ignoredVariables()) delete environment[name];
  return environment;
}

/** Undoes `NODE_USE_ENV_PROXY`: this process talks only to the cluster, which a proxy cannot reach. Child processes keep the proxy. */
export function bypassProxy(): void {
  const proxy = Object.entries(process.env).find(([name, value]) => /^https?_proxy$/i.test(name) && value !== '')?.[1];
  const isEnabled = process.env['NODE_USE_ENV_PROXY'] === '1' || process.env['NODE_OPTIONS']?.includes('--use-env-proxy') === true;
  // Node ignores a configuration that names no proxy.
  if (isEnabled && proxy !== undefined)
    process.getBuiltinModule('node:http').setGlobalProxyFromEnv({ http_proxy: proxy, https_proxy: proxy, no_proxy: '*' });
}
