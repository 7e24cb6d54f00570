import { posix } from 'node:path';
import { ENGINES_MUST_NOT_IMPORT, isPackageCode } from '../layout.js';

/** @import { Rule } from '../types.ts' */

/** @param {string} path */
const folderOf = (path) => /^packages\/engines\/src\/([^/]+)\//.exec(path)?.[1] ?? '';

/**
 * In `engines`, features and backends depend on the ports and never on each other.
 *
 * @type {Rule}
 */
export const ports = {
  name: 'ports',
  check: (repo) =>
    repo.paths.filter(isPackageCode).flatMap((path) => {
      const forbidden = ENGINES_MUST_NOT_IMPORT[folderOf(path)];
      if (forbidden === undefined) return [];
      return repo.module(path).requests.flatMap(({ specifier, line }) => {
        const target = posix.join(posix.dirname(path), specifier);
        if (!specifier.startsWith('.') || !forbidden.includes(folderOf(target))) return [];
        return [{ path, line, message: `${folderOf(path)} imports ${target}; declare what it needs in ports/` }];
      });
    }),
};
