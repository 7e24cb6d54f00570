/**
 * Stores need ids of 24 hexadecimal digits that are unique across queues. An id that the application chooses is hashed
 * into one, and is kept in the job's options.
 */

import type { EngineEnv } from '../../runtime/async/time.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { stateOf } from '../../runtime/process/shared-state.ts';
import { checkName } from '../../runtime/validation/arguments.ts';

const STORED_ID = /^[\da-f]{24}$/;

const TICK_MS = 256;
/** The counter in a job id restarts every `TICK_MS` at a random value below this, so its 16 bits seldom overflow. */
const COUNTER_START_MAX = 2 ** 15;

/**
 * Generates job ids. An id consists of the time in ticks of `TICK_MS`, a 16-bit counter and 48 random bits. The counter
 * starts at a random value in each tick, which makes collisions between processes rarer.
 *
 * The counter's last hexadecimal digit is stored first, so consecutive ids are spread over 16 ascending sequences. With
 * a single sequence, jobs that run together would share an index page, and serializable transactions that complete them
 * would conflict on PostgreSQL. With 16, adding many jobs still writes to only a few index ranges.
 */
class JobIds {
  readonly #bytes = new Uint8Array(12);
  readonly #view = new DataView(this.#bytes.buffer);
  readonly #randomPart = this.#bytes.subarray(6);
  #counter = 0;

  next({ clock, random }: EngineEnv): string {
    const stream = random.stream('engine attempts');
    const tick = Math.floor(clock.wall() / TICK_MS) >>> 0;
    const isSameTick = tick === this.#view.getUint32(0);
    this.#view.setUint32(0, tick);
    this.#counter = isSameTick ? (this.#counter + 1) & 0xffff : stream.below(COUNTER_START_MAX);
    this.#view.setUint16(4, (this.#counter << 12) | (this.#counter >>> 4));
    stream.fill(this.#randomPart);
    return this.#bytes.toHex();
  }
}

export const newJobId = (env: EngineEnv): string => stateOf(env, JobIds).next(env);

export const storedIdOf = (queue: string, chosenId: string): string => fingerprintOf([queue, chosenId]).slice(0, 24);

/**
 * Returns the ids under which the job that the application calls `id` may be stored. An id that the application chose
 * is stored as a hash, and a generated id as it is. If `id` has 24 hexadecimal digits, it may be either kind (MongoDB's
 * ids look like that), so both forms are returned.
 */
export function storedIdsOf(queue: string, id: string): string[] {
  const derived = storedIdOf(queue, checkName(id, 'id'));
  return STORED_ID.test(id) ? [id, derived] : [derived];
}
