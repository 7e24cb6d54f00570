import { basename, posix } from 'node:path';
import { isSource, isTest, LAYERS } from '../layout.js';

/** @import { Repo, Rule } from '../types.ts' */

/**
 * A layer may import only lower layers. Index files and type-only imports are exempt.
 *
 * @type {Rule}
 */
export const layers = {
  name: 'layers',
  check: (repo) =>
    repo.paths
      .filter((path) => isSource(path) && !isTest(path) && basename(path) !== 'index.ts')
      .flatMap((path) => {
        const [root, order] = Object.entries(LAYERS).find(([folder]) => path.startsWith(folder)) ?? [];
        if (root === undefined || order === undefined) return [];
        const layer = layerOf(root, order, path);
        if (layer < 0)
          return [{ path, line: 0, message: 'is in no layer; add its folder to LAYERS in tools/check/layout.js' }];
        return upward(repo, root, order, path).map(({ line, target }) => ({
          path,
          line,
          message: `${order[layer]} imports ${target} from a higher layer; move the shared code to a lower one`,
        }));
      }),
};

/** @param {Repo} repo @param {string} root @param {readonly string[]} order @param {string} path */
function upward(repo, root, order, path) {
  return repo.module(path).requests.flatMap(({ specifier, isType, line }) => {
    if (isType || !specifier.startsWith('.')) return [];
    const target = posix.join(posix.dirname(path), specifier);
    const layer = layerOf(root, order, target);
    return layer >= 0 && layer < layerOf(root, order, path) ? [{ line, target }] : [];
  });
}

/**
 * Returns the index of the innermost layer that contains the file, or −1.
 *
 * @param {string} root
 * @param {readonly string[]} order
 * @param {string} path
 */
function layerOf(root, order, path) {
  const inside = posix.relative(root, posix.dirname(path));
  const found = order.filter((layer) => inside === layer || inside.startsWith(`${layer}/`));
  return order.indexOf(found.sort((a, b) => b.length - a.length)[0] ?? '');
}
