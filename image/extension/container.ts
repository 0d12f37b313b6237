/** A module-federation container, which is the form in which JupyterLab loads a prebuilt extension. */

interface SharedModule {
  readonly loaded?: boolean | number;
  get(): Promise<() => unknown> | (() => unknown);
}

/** The page's shared modules, by package name and version. */
type ShareScope = Readonly<Record<string, Readonly<Record<string, SharedModule>>>>;

type CommonJsModule = (require: (name: string) => unknown, exports: object) => void;

declare global {
  var _JUPYTERLAB: Record<string, object> | undefined;
}

/** @param imports the packages that `evaluate` requires */
export function register(name: string, imports: readonly string[], style: string, evaluate: CommonJsModule): void {
  let scope: ShareScope = {};
  (globalThis._JUPYTERLAB ??= {})[name] = {
    init(shared: ShareScope): void {
      scope = shared;
    },
    async get(): Promise<() => object> {
      const modules = new Map(await Promise.all(imports.map(async (id) => [id, await loadShared(scope, id)] as const)));
      const exports = {};
      evaluate((id) => modules.get(id), exports);
      document.head.append(Object.assign(document.createElement('style'), { textContent: style }));
      return () => exports;
    },
  };
}

async function loadShared(scope: ShareScope, id: string): Promise<unknown> {
  // Another extension may share a second version of the package. JupyterLab compares tokens by identity, so use the version that it has
  // already loaded.
  const versions = Object.values(scope[id] ?? {});
  const shared = versions.find(({ loaded }) => loaded) ?? versions[0];
  if (shared === undefined) throw new Error(`JupyterLab does not share the package ${id}`);
  return (await shared.get())();
}
