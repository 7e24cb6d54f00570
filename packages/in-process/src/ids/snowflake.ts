import { WallTime } from '@quorate/patterns/base';
import { type ClockPolicy, Snowflake, SnowflakeId, snowflakeParts, TWITTER_LAYOUT } from '@quorate/patterns/ids';
import { checkOptions, type Rules, runtime } from '../platform/options.ts';
import { type Runtime, type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';

/** Options of {@link snowflake}. */
export interface SnowflakeOptions extends RuntimeOptions {
  /**
   * The worker id of this process, from 0 to 1,023. Required. Two processes that use the same worker id at the same
   * time generate duplicate ids.
   */
  readonly worker: number;
  /** An id generated earlier with this worker id. New ids are greater than it, even if the clock has been set back. */
  readonly after?: string | undefined;
}

const EXPECTED = 'an integer from 0 to 1,023 that no other process uses';
const RULES: Rules<SnowflakeOptions> = {
  env: runtime,
  worker: (value) =>
    Number.isInteger(value) && (value as number) >= 0 && (value as number) <= 1023 ? undefined : EXPECTED,
  after: (value) =>
    typeof value === 'string' && SnowflakeId.parse(value) !== undefined
      ? undefined
      : 'a previously generated Snowflake id',
};

/** One generator per runtime and worker id. Two generators with the same worker id would produce duplicates. */
const shared = new WeakMap<Runtime, Map<number, { generator: Snowflake }>>();

/**
 * Returns a generator of 64-bit Snowflake ids, as decimal strings that fit a `bigint` column. The ids start with a
 * timestamp and increase within the process, even if the clock is set back. Different worker ids never collide.
 *
 * @example
 * const nextId = snowflake({ worker: 7 });
 * const id = nextId();
 */
export function snowflake(options: SnowflakeOptions): () => string {
  // There is no default, because every process would get the same one.
  if (options?.worker === undefined) throw new TypeError(`snowflake: worker is required and must be ${EXPECTED}`);
  checkOptions('snowflake', options, RULES);
  const env = runtimeOf(options);
  const one = sharedOne(env, options);
  return () => {
    const id = one.generator.next(WallTime.of(Math.max(TWITTER_LAYOUT.epochMs, env.clock.wall())));
    if (id.kind !== 'id')
      throw new Error('snowflake: the system time is past the range of the 41-bit timestamp, which ends in 2080');
    return id.toString();
  };
}

function sharedOne(env: Runtime, { worker, after }: SnowflakeOptions): { readonly generator: Snowflake } {
  let ofEnv = shared.get(env);
  if (ofEnv === undefined) {
    ofEnv = new Map();
    shared.set(env, ofEnv);
  }
  const one = ofEnv.get(worker);
  if (one !== undefined && after === undefined) return one;
  const usedUntil = Math.max(one?.generator.usedUntil ?? 0, after === undefined ? 0 : snowflakeParts(after).time);
  const generator = new Snowflake({
    worker,
    clock: AHEAD,
    ...(usedUntil === 0 ? {} : { notBefore: WallTime.of(usedUntil) }),
  });
  if (one === undefined) {
    const first = { generator };
    ofEnv.set(worker, first);
    return first;
  }
  one.generator = generator;
  return one;
}

/**
 * Never block: if a millisecond's sequence numbers run out or the clock is set back, use timestamps from the future.
 */
const AHEAD: ClockPolicy = { kind: 'borrow', maxMs: Number.POSITIVE_INFINITY };
