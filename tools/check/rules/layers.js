import { basename, posix } from 'node:path';
import { isSource, isTest, LAYERS, packageOf } from '../layout.js';

/** @import { Repo, Rule } from '../types.ts' */

/**
 * A layer of a package may import only lower layers. Index files and type-only imports are exempt.
 *
 * @type {Rule}
 */
export const layers = {
  name: 'layers',
  check: (repo) =>
    repo.paths
      .filter((path) => isSource(path) && !isTest(path) && basename(path) !== 'index.ts')
      .flatMap((path) => {
        const order = LAYERS[packageOf(path) ?? ''];
        if (order === undefined) return [];
        const layer = layerOf(order, path);
        if (layer < 0)
          return [{ path, line: 0, message: 'is in no layer; add its folder to LAYERS in tools/check/layout.js' }];
        return upward(repo, order, path).map(({ line, target }) => ({
          path,
          line,
          message: `${order[layer]} imports ${target} from a higher layer; move the shared code to a lower one`,
        }));
      }),
};

/** @param {Repo} repo @param {readonly string[]} order @param {string} path */
function upward(repo, order, path) {
  return repo.module(path).requests.flatMap(({ specifier, isType, line }) => {
    if (isType || !specifier.startsWith('.')) return [];
    const target = posix.join(posix.dirname(path), specifier);
    const layer = layerOf(order, target);
    return layer >= 0 && layer < layerOf(order, path) ? [{ line, target }] : [];
  });
}

/**
 * Returns the index of the innermost layer that contains the file, or −1.
 *
 * @param {readonly string[]} order
 * @param {string} path
 */
function layerOf(order, path) {
  const inside = path.split('/').slice(3, -1).join('/');
  const found = order.filter((layer) => inside === layer || inside.startsWith(`${layer}/`));
  return order.indexOf(found.sort((a, b) => b.length - a.length)[0] ?? '');
}
