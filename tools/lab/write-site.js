import { join } from 'node:path';
import { replaceFiles } from '../build/replace-files.js';

/**
 * Replaces the contents of a site's directory.
 *
 * @param {string} directory
 * @param {readonly import('esbuild').OutputFile[]} scripts
 * @param {Readonly<Record<string, string | Uint8Array>>} others The contents of the other files, by name.
 */
export function writeSite(directory, scripts, others) {
  /** @type {Map<string, string | Uint8Array>} */
  const files = new Map(scripts.map(({ path, contents }) => [path, contents]));
  for (const [name, content] of Object.entries(others)) files.set(join(directory, name), content);
  replaceFiles(directory, files);
}
