import { dirname, join, relative, resolve, sep } from 'node:path';
import { ROOT } from './entries.js';

/** @import { Plugin } from 'rolldown' */

const FILE_URL = /new URL\(\s*['"]([^'"]+)['"],\s*import\.meta\.url,?\s*\)/g;
const PLACEHOLDER = /__PACKAGE_ROOT__\/([^'"]+)/g;

/**
 * Keeps `new URL('./file', import.meta.url)` pointing at the right file after its module has moved into a chunk.
 *
 * A TypeScript program, such as a worker, becomes an entry point of the bundle. Any other file must be shipped at the
 * path that it has in the repository (see `files` in package.json).
 *
 * @returns {Plugin}
 */
export const fileUrls = () => ({
  name: 'file-urls',
  transform: {
    filter: { id: { exclude: /node_modules/ }, code: 'import.meta.url' },
    handler(code, id) {
      return code.replace(FILE_URL, (_match, /** @type {string} */ url) => {
        const target = resolve(dirname(id), url);
        const path = toPosix(relative(ROOT, target)) + (url.endsWith('/') ? '/' : '');
        if (!path.endsWith('.ts')) return `new URL('__PACKAGE_ROOT__/${path}', import.meta.url)`;
        return `new URL(import.meta.ROLLUP_FILE_URL_${this.emitFile({ type: 'chunk', id: target })})`;
      });
    },
  },
  renderChunk: {
    filter: { code: '__PACKAGE_ROOT__' },
    handler: (code, chunk, { dir = '' }) =>
      code.replace(PLACEHOLDER, (_match, /** @type {string} */ path) => {
        const from = dirname(join(dir, chunk.fileName));
        return toPosix(relative(from, join(ROOT, path))) + (path.endsWith('/') ? '/' : '');
      }),
  },
});

/** @param {string} path */
const toPosix = (path) => path.replaceAll(sep, '/');
