import { basename, posix } from 'node:path';
import { isSource, isTest, packageOf, ROOMS } from '../layout.js';

/** @import { Repo, Rule } from '../types.ts' */

/** The rooms of a package are met in one direction. An `index.ts` only names what others have, and types are gone at run time. @type {Rule} */
export const rooms = {
  name: 'rooms',
  check: (repo) =>
    repo.paths
      .filter((path) => isSource(path) && !isTest(path) && basename(path) !== 'index.ts')
      .flatMap((path) => {
        const order = ROOMS[packageOf(path) ?? ''];
        if (order === undefined) return [];
        const room = roomOf(order, path);
        if (room < 0)
          return [{ path, line: 0, message: 'is in no room; add its folder to ROOMS in tools/check/layout.js' }];
        return upward(repo, order, path).map(({ line, target }) => ({
          path,
          line,
          message: `${order[room]} needs ${target}, which comes before it on the way down; move what both need behind them`,
        }));
      }),
};

/** @param {Repo} repo @param {readonly string[]} order @param {string} path */
function upward(repo, order, path) {
  return repo.module(path).requests.flatMap(({ specifier, isType, line }) => {
    if (isType || !specifier.startsWith('.')) return [];
    const target = posix.join(posix.dirname(path), specifier);
    const room = roomOf(order, target);
    return room >= 0 && room < roomOf(order, path) ? [{ line, target }] : [];
  });
}

/** The place of the innermost room that has the file; −1 when none has. @param {readonly string[]} order @param {string} path */
function roomOf(order, path) {
  const inside = path.split('/').slice(3, -1).join('/');
  const found = order.filter((room) => inside === room || inside.startsWith(`${room}/`));
  return order.indexOf(found.sort((a, b) => b.length - a.length)[0] ?? '');
}
