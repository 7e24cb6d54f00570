import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { luaOf } from '../../packages/engines/src/backends/redis/script.ts';

/** @import { Plugin } from 'rolldown' */

const READ = /readFileSync\(\s*new URL\('([^']+\.lua)', import\.meta\.url\),\s*'utf8',?\s*\)/g;

/**
 * Replaces each read of a Lua script with its text, so that an application that is bundled needs no other files.
 * The text has no comments.
 *
 * @returns {Plugin}
 */
export const inlineLua = () => ({
  name: 'inline-lua',
  transform: {
    filter: { id: { exclude: /node_modules/ }, code: ".lua'" },
    handler: (code, id) =>
      code.replace(READ, (_match, path) => JSON.stringify(luaOf(readFileSync(resolve(dirname(id), path), 'utf8')))),
  },
});
