import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';

const TEMPORARY = '.tmp';

/**
 * Makes `files` the contents of a directory.
 *
 * Another process may be using the old files, so they are replaced one by one, atomically, and only if they differ.
 *
 * @param {string} directory
 * @param {ReadonlyMap<string, string | Uint8Array>} files The contents, by absolute path.
 * @param {readonly string[]} [kept] Subdirectories that are left as they are.
 */
export function replaceFiles(directory, files, kept = []) {
  for (const [path, content] of files) {
    if (existsSync(path) && readFileSync(path).equals(Buffer.from(content))) continue;
    const temporary = `${path}.${process.pid}${TEMPORARY}`;
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(temporary, content);
    renameSync(temporary, path);
  }
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    const isKept = files.has(path) || path.endsWith(TEMPORARY) || kept.some((each) => path.startsWith(each + sep));
    if (entry.isFile() && !isKept) rmSync(path, { force: true });
  }
}
