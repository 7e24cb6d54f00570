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
 * How long a token lives. It only has to last until a worker's next `BLPOP` arrives. The expiry keeps job versions that
 * are no longer used from leaving keys behind.
 */
const TOKEN_MS = 10_000;

export const WAKE_TOKENS: string = luaOf(
  { TOKEN_MS },
  readFileSync(new URL('./lua/library/wake-tokens.lua', import.meta.url), 'utf8'),
);

/** Returns the keys of the lists on which a claim blocks. The last is the claim's own, which {@link END_WAIT} uses. */
export const tokenKeys = (prefix: string, queue: string, claimId: string, versions: readonly number[] = []): string[] =>
  ['', ...versions.map(versionText), claimId].map((suffix) => queueKey(prefix, queue, `wake:${suffix}`));

export const END_WAIT: Script = scriptOf(
  { TOKEN_MS },
  readFileSync(new URL('./lua/claims/end-wait.lua', import.meta.url), 'utf8'),
);
