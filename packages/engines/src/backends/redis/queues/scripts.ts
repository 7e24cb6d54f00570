/**
 * One script for each operation on a queue. Each returns a number or JSON text, and handles a bounded number of jobs.
 */

import { readFileSync } from 'node:fs';
import type { FinishRange } from '../../../ports/queue-store.ts';
import { CLAIM_MAX_BYTES, DELETED_RECORDS_MAX, MAINTAIN_MAX } from '../../support/queues/queue-limits.ts';
import { luaOf, type Script, scriptOf } from '../script.ts';
import { BASICS, MEETS, queueScript } from './library.ts';

const DELETION = luaOf(
  { DELETED_RECORDS_MAX },
  readFileSync(new URL('./lua/library/deletion.lua', import.meta.url), 'utf8'),
);

/** The reply of `ADD`. */
export interface AddReply {
  readonly isNew: boolean;
  readonly twins?: Readonly<Record<string, string | false>>;
  readonly isStopping?: true;
  readonly used?: Readonly<Record<string, string>>;
}

export const ADD: Script = queueScript(DELETION, readFileSync(new URL('./lua/add.lua', import.meta.url), 'utf8'));

/**
 * The most jobs in one call of the script `ADD_PLAIN`. Lua can pass about 8,000 arguments to a Redis command, and the
 * script needs two arguments per job.
 */
export const PLAIN_JOBS_MAX = 1000;

export const ADD_PLAIN: Script = scriptOf(
  BASICS,
  readFileSync(new URL('./lua/add-plain.lua', import.meta.url), 'utf8'),
);

export const MAINTAIN: Script = queueScript(
  DELETION,
  { MAINTAIN_MAX },
  readFileSync(new URL('./lua/maintain.lua', import.meta.url), 'utf8'),
);

export const PURGE: Script = queueScript(DELETION, readFileSync(new URL('./lua/purge.lua', import.meta.url), 'utf8'));

export const DELETE: Script = queueScript(
  DELETION,
  MEETS,
  readFileSync(new URL('./lua/delete.lua', import.meta.url), 'utf8'),
);

export const UPDATE: Script = queueScript(readFileSync(new URL('./lua/update.lua', import.meta.url), 'utf8'));

export const SET_PAUSED: Script = queueScript(
  DELETION,
  readFileSync(new URL('./lua/set-paused.lua', import.meta.url), 'utf8'),
);

export const CANCEL: Script = queueScript(MEETS, readFileSync(new URL('./lua/cancel.lua', import.meta.url), 'utf8'));

export const REDRIVE: Script = queueScript(MEETS, readFileSync(new URL('./lua/redrive.lua', import.meta.url), 'utf8'));

const DESCRIBE = readFileSync(new URL('./lua/reading/describe.lua', import.meta.url), 'utf8');

export const GET: Script = queueScript(
  DESCRIBE,
  readFileSync(new URL('./lua/reading/get.lua', import.meta.url), 'utf8'),
);

/**
 * Converts a range of finish times to the sorted-set score bounds that the script `LIST` takes. The bounds are strings,
 * because Lua would round a large number when passing it to Redis.
 */
export const scoresOf = ({ sinceMs, untilMs }: FinishRange = {}): Record<'since' | 'before', string | undefined> => ({
  since: sinceMs?.toString(),
  before: untilMs?.toString(),
});

export const LIST: Script = queueScript(
  DESCRIBE,
  { CLAIM_MAX_BYTES },
  readFileSync(new URL('./lua/reading/list.lua', import.meta.url), 'utf8'),
);

export const WAITING_MS: Script = queueScript(
  readFileSync(new URL('./lua/reading/waiting-ms.lua', import.meta.url), 'utf8'),
);

export const COUNTS: Script = queueScript(readFileSync(new URL('./lua/reading/counts.lua', import.meta.url), 'utf8'));
