import { EngineError } from '../errors/engine-error.ts';
import type { Place } from '../../features/lock/lock.ts';
import { AT_A_TIME, Pace } from './concurrency-limiter.ts';
import { roomOf } from './request-limiters.ts';
import { endOf } from '../async/settled.ts';
import type { EngineEnv } from '../async/time.ts';

/** While calls take less, more are let go at a time: an engine may be far away, and yet have room. */
const QUICK_MS = 1000;
/** Or so many times the quickest since they had to take turns. */
const QUICK_FACTOR = 1.5;
/** A client keeps what has timed out, and sends it later. */
const IN_SILENCE = 2;
/** The first may fail because this process has stood still. */
const FAILURES_MIN = 2;

type Kind = 'cache' | 'job' | 'outbox';

const known = new WeakMap<object, Partial<Record<Kind, Calls>>>();

/** A `Pace` for what the application calls by the thousand, and nobody repeats: so each has all its time, and an error of its own. */
export class Calls {
  readonly #env: EngineEnv;
  readonly #widens: boolean;
  readonly #atATime: number;
  readonly #pace = new Pace();
  #answeredAt = Number.NEGATIVE_INFINITY;
  /** Of calls each of which was begun after the one before had failed. */
  #failures = 0;
  #quickestMs = Number.POSITIVE_INFINITY;

  constructor(env: EngineEnv, widens: boolean, room: number = AT_A_TIME) {
    this.#env = env;
    this.#widens = widens;
    this.#atATime = Math.min(room, AT_A_TIME);
    this.#pace.size = this.#atATime;
  }

  /** The same for all of a coordinator. On a pool, more than `AT_A_TIME` would only stand before the application's own queries. */
  static at<Tx>({ env, engine, lines }: Place<Tx>, kind: Kind): Calls {
    const all = known.get(lines) ?? {};
    known.set(lines, all);
    all[kind] ??= new Calls(env, engine.meters?.pool === undefined, roomOf(engine));
    return all[kind];
  }

  /** `timeoutMs`: who has waited so long without an answer to anybody is not sent any more. */
  async run<T>(what: string, timeoutMs: number, call: () => Promise<T>): Promise<T> {
    const { clock } = this.#env;
    const cameAt = clock.monotonic();
    const inTurn = async (): Promise<T> => {
      const unansweredMs = clock.monotonic() - Math.max(cameAt, this.#answeredAt);
      if (this.#failures < FAILURES_MIN || unansweredMs < timeoutMs) return this.#send(call);
      const message = `${what}: not started, because earlier requests got no response within ${timeoutMs} ms`;
      throw new EngineError('timed-out', message, { outcome: 'not-applied' });
    };
    // The pace would hand a time-out to all who wait.
    const end = await this.#pace.run(() => endOf(inTurn()));
    if (end.status === 'rejected') throw end.reason;
    return end.value;
  }

  async #send<T>(call: () => Promise<T>): Promise<T> {
    const [{ clock }, pace] = [this.#env, this.#pace];
    const [begunAt, failures] = [clock.monotonic(), this.#failures];
    let isAway = false;
    try {
      return await call();
    } catch (error) {
      isAway = error instanceof EngineError && (error.code === 'timed-out' || error.code === 'unavailable');
      throw error;
    } finally {
      this.#failures = isAway ? Math.max(this.#failures, failures + 1) : 0;
      if (!isAway) this.#answeredAt = clock.monotonic();
      const tookMs = clock.monotonic() - begunAt;
      const isCalm = !pace.hasWaiters && pace.size <= this.#atATime;
      if (!isAway) this.#quickestMs = isCalm ? Number.POSITIVE_INFINITY : Math.min(this.#quickestMs, tookMs);
      const quickMs = this.#widens ? Math.max(QUICK_MS, QUICK_FACTOR * this.#quickestMs) : QUICK_MS;
      const hasRoom = (this.#widens || pace.size < AT_A_TIME) && !isAway && tookMs < quickMs;
      pace.size = Math.max(isAway ? IN_SILENCE : this.#atATime, pace.size + (hasRoom && pace.hasWaiters ? 0.5 : -1));
    }
  }
}
