/**
 * Wake tokens. A waiting claim blocks with `BLPOP` on a few lists. Each list holds at most one element, the token, so
 * Redis wakes only one claim.
 *
 * A script adds the token when the first job becomes claimable, and a claim that leaves no job deletes it. A claim that
 * has consumed the token but leaves jobs adds it again, for the next worker. A lost token only delays jobs until a wait
 * times out.
 */

import { readFileSync } from 'node:fs';
import { luaOf, type Script, scriptOf } from '../script.ts';
import { queueKey, versionText } from './layout.ts';

/**
 * The time to live of a wake token, the list element that unblocks a worker's `BLPOP`. A token only has to last until
 * the next `BLPOP` arrives. Each job version has its own list, so without an expiry, unused versions would leave keys
 * behind.
 */
const TOKEN_MS = 10_000;

export const WAKE_TOKENS: string = luaOf(
  { TOKEN_MS },
  readFileSync(new URL('./lua/library/wake-tokens.lua', import.meta.url), 'utf8'),
);

/**
 * Returns the keys of the Redis lists on which a waiting claim blocks: one for jobs without a version, one for each of
 * `versions`, and one for this claim alone. {@link END_WAIT} pushes to that last list to end the wait early.
 */
export const tokenKeys = (prefix: string, queue: string, claimId: string, versions: readonly number[] = []): string[] =>
  ['', ...versions.map(versionText), claimId].map((suffix) => queueKey(prefix, queue, `wake:${suffix}`));

export const END_WAIT: Script = scriptOf(
  { TOKEN_MS },
  readFileSync(new URL('./lua/claims/end-wait.lua', import.meta.url), 'utf8'),
);
