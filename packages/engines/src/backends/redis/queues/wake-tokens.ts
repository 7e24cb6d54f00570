/**
 * The lists on which waiting claims block. Each has at most one element, which makes Redis run one claim.
 *
 * A script adds the element when the first job becomes claimable, and a claim that leaves no job deletes it. A claim
 * that has consumed it and leaves jobs adds it again, for the next worker. A lost element only delays jobs until a wait
 * times out.
 */

import { readFileSync } from 'node:fs';
import { luaOf, type Script, scriptOf } from '../script.ts';
import { queueKey, versionText } from './layout.ts';

/** A token is needed only by a worker whose next wait is on its way. Old versions must not leave keys behind. */
const TOKEN_MS = 10_000;

export const WAKE_TOKENS: string = luaOf(
  { TOKEN_MS },
  readFileSync(new URL('./lua/library/wake-tokens.lua', import.meta.url), 'utf8'),
);

/** Returns the lists for one claim. The last one is its own, for {@link END_WAIT}. */
export const tokenKeys = (prefix: string, queue: string, claimId: string, versions: readonly number[] = []): string[] =>
  ['', ...versions.map(versionText), claimId].map((suffix) => queueKey(prefix, queue, `wake:${suffix}`));

export const END_WAIT: Script = scriptOf(
  { TOKEN_MS },
  readFileSync(new URL('./lua/claims/end-wait.lua', import.meta.url), 'utf8'),
);
