/** Finds Python and shell files by extension or shebang. Does not use Git, so it also works in an unpacked archive. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const generated = new Set(['.git', '.cache', '.venv', 'node_modules', 'dist', '__pycache__']);
const languages = {
  python: { extension: /\.pyi?$/, shebang: /^#!.*\bpython[\d.]*(\s|$)/ },
  shell: { extension: /\.(ba)?sh$/, shebang: /^#!.*\b(ba|da)?sh(\s|$)/ },
};

/** Sorted paths relative to `root`. The folder `cache` is skipped. */
export function findScripts(root: string, language: keyof typeof languages, cache?: string): readonly string[] {
  const { extension, shebang } = languages[language];
  const search = (folder: string): readonly string[] =>
    readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) return generated.has(entry.name) || join(root, path) === cache ? [] : search(path);
      return entry.isFile() && (extension.test(path) || shebang.test(readFileSync(join(root, path), 'latin1'))) ? [path] : [];
    });
  return search('').toSorted();
}
