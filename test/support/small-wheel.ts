/** A package for tests on a cluster, which has no index. */
import { shellQuote } from '../../src/util/shell.ts';

const build = `import sys, zipfile
name, version = sys.argv[1:]
info = f"{name}-{version}.dist-info"
with zipfile.ZipFile(f"/tmp/{name}-{version}-py3-none-any.whl", "w") as wheel:
    code = f"import ctypes; ctypes.CDLL(__path__[0] + '/native.so'); version = {version}; main = lambda: print('{name}', version)"
    wheel.writestr(f"{name}/__init__.py", code)
    wheel.write("/usr/lib/x86_64-linux-gnu/libatomic.so.1", f"{name}/native.so")
    wheel.writestr(f"{info}/METADATA", f"Metadata-Version: 2.1\\nName: {name}\\nVersion: {version}\\n")
    wheel.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n")
    wheel.writestr(f"{info}/entry_points.txt", f"[console_scripts]\\n{name} = {name}:main\\n")
    wheel.writestr(f"{info}/RECORD", "".join(f"{path},,\\n" for path in [*wheel.namelist(), f"{info}/RECORD"]))`;

/**
 * A shell command that builds and installs a wheel in a container. Like msgpack, its module maps a shared library of its own. The module
 * has a `version`, and the console script prints the name and the version.
 */
export function installSmallWheel(installer: string, name: string, version: number): string {
  const wheel = `/tmp/${name}-${version}-py3-none-any.whl`;
  return `/usr/bin/python3 -c ${shellQuote(build)} ${name} ${version} && ${installer} install --quiet --no-index ${wheel} && rm ${wheel}`;
}
