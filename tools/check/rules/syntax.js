import { isSource } from '../layout.js';

/** @import { Rule } from '../types.ts' */

/** Every source file must parse, because the other rules read its syntax tree. @type {Rule} */
export const syntax = {
  name: 'syntax',
  check: (repo) =>
    repo.paths.filter(isSource).flatMap((path) => {
      try {
        repo.module(path);
        return [];
      } catch (error) {
        return [{ path, line: 0, message: error instanceof Error ? error.message : String(error) }];
      }
    }),
};
