/**
 * Stores need ids of 24 hexadecimal digits that are unique across queues. An id that the application chooses is hashed
 * into one, and is kept in the job's options.
 */

import type { EngineEnv } from '../../runtime/async/time.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { randomId } from '../../runtime/random-id.ts';
import { checkName } from '../../runtime/validation/arguments.ts';

const STORED_ID = /^[\da-f]{24}$/;

const TICK_MS = 256;
const TIME_DIGITS = 8;

/** A generated id has the time and 64 random bits. Jobs that are added together are then stored close together. */
export function newJobId(env: EngineEnv): string {
  const ticks = Math.floor(env.clock.wall() / TICK_MS) >>> 0;
  return ticks.toString(16).padStart(TIME_DIGITS, '0') + randomId(env).slice(TIME_DIGITS);
}

export const storedIdOf = (queue: string, chosenId: string): string => fingerprintOf([queue, chosenId]).slice(0, 24);

/** The ids under which a job may be stored. A chosen id can look like a generated one, as those of MongoDB do. */
export function storedIdsOf(queue: string, id: string): string[] {
  const derived = storedIdOf(queue, checkName(id, 'id'));
  return STORED_ID.test(id) ? [id, derived] : [derived];
}
