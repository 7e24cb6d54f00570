/** The Lua that queue scripts share. */

import { readFileSync } from 'node:fs';
import { PRIORITY_MAX, SUSPECT_CRASHES } from '../../../ports/queue-store.ts';
import { ENDED_STATES } from '../../support/queues/queue-stages.ts';
import { type LuaPart, luaOf, type Script, scriptOf } from '../script.ts';
import { ATTACHMENTS } from './attachments.ts';
import { FORMAT, PART_AT, SEQ_DIGITS } from './layout.ts';
import { WAKE_TOKENS } from './wake-tokens.ts';

/** The suffix that turns the name of the wake-up channel into that of the channel that announces finished jobs. */
export const ENDINGS = ':ended';
/** The suffix that turns the name of the wake-up channel into that of the channel that announces new output records. */
export const OUTPUTS = ':emitted';

/** The part of the library that is enough to add a plain job. */
export const BASICS: string = luaOf(
  { FORMAT: String(FORMAT), PART_AT, SEQ_FORMAT: `%0${SEQ_DIGITS}x` },
  readFileSync(new URL('./lua/library/meta.lua', import.meta.url), 'utf8'),
  readFileSync(new URL('./lua/library/announce.lua', import.meta.url), 'utf8'),
  WAKE_TOKENS,
  readFileSync(new URL('./lua/library/encode-job.lua', import.meta.url), 'utf8'),
);

const LIBRARY = luaOf(
  BASICS,
  { ENDINGS, IS_ENDED: new Set(ENDED_STATES), PRIORITY_MAX, SEQ_DIGITS, SUSPECT_CRASHES },
  readFileSync(new URL('./lua/library/keys.lua', import.meta.url), 'utf8'),
  ATTACHMENTS,
  readFileSync(new URL('./lua/library/decode-job.lua', import.meta.url), 'utf8'),
  readFileSync(new URL('./lua/library/storage.lua', import.meta.url), 'utf8'),
  readFileSync(new URL('./lua/library/transitions.lua', import.meta.url), 'utf8'),
);

/** Lua that defines `meets`, for the scripts that take a `JobCondition`. */
export const MEETS: string = readFileSync(new URL('./lua/library/condition.lua', import.meta.url), 'utf8');

/** Builds a script that starts with the library. */
export const queueScript = (...parts: readonly LuaPart[]): Script => scriptOf(LIBRARY, ...parts);
