/** One limit in its engine: a smooth rate or a strict quota, and the questions about it. */

import type { Backend, ConsumeResult, Quota, RateLimitStore, TokenBucket } from '../../ports/backend.ts';
import { type EngineEnv, sleepUnlessAborted, withTimeout } from '../../runtime/async/time.ts';
import { asUnknown, EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { checkAbove, clampDuration } from '../../runtime/validation/arguments.ts';
import type { Limits } from './limits.ts';
import { KNOWN_MAX_MS } from './refusals.ts';

export type MeterOptions = { readonly [Name in keyof (TokenBucket & Quota)]?: number | undefined };

export interface Answer extends ConsumeResult {
  readonly askedAt: number;
}

type Common = Pick<Limits<never>, 'isSlow' | 'looking' | 'lostCounts' | 'questions'>;

/** As many times have to be kept for a quota. */
const MAX = 10_000;
/** A call that a quota has counted longer ago would go out too close to those of the next window: it is counted anew. */
const LATE_MS = 1000;
/** Or that part of the window: of a long one, a second count takes much and makes up for little. */
const LATE_PART = 0.01;
/** Between two looks for a reset on average, of all limits together: thousands may be waiting. */
const LOOKS_APART_MS = 10;

export class Meter {
  readonly name: string;
  /** The same for all of one name and rule. */
  readonly key: string;
  /** That can be had at once. */
  readonly most: number;
  /** Undefined for a quota. */
  readonly perSecond: number | undefined;
  readonly #engine: string;
  readonly #env: EngineEnv;
  readonly #meters: RateLimitStore;
  readonly #rule: TokenBucket | Quota;
  readonly #pace: Common;

  constructor(engine: Backend<never>, env: EngineEnv, pace: Common, name: string, options: MeterOptions) {
    const rule = ruleOf(engine, options);
    this.name = name;
    this.most = 'max' in rule ? rule.max : rule.burst;
    this.perSecond = options.perSecond;
    this.key = `${this.most} ${options.perSecond} ${options.windowMs} ${name}`;
    this.#engine = engine.name;
    this.#env = env;
    this.#meters = engine.meters!;
    this.#rule = rule;
    this.#pace = pace;
  }

  /** That it takes at least until so much more has come. */
  timeFor(amount: number): number {
    const rule = this.#rule;
    return 'max' in rule ? Math.floor(amount / rule.max) * rule.windowMs : (amount / rule.perSecond) * 1000;
  }

  /** What `question` gives, or `timed-out`. */
  within<T>(timeoutMs: number, question: () => Promise<T>): Promise<T> {
    return withTimeout(this.#env, timeoutMs, `request for ${this.name}`, question);
  }

  #ask<T>(timeoutMs: number, question: () => Promise<T>): Promise<T> {
    return this.#pace.questions.ask(`request for ${this.name}`, timeoutMs, question);
  }

  /** `ahead`: see `RateLimitStore`. */
  async consume(amount: number, ahead: boolean, timeoutMs: number): Promise<Answer> {
    const rule = this.#rule;
    if ('max' in rule) return this.#count(amount, rule, timeoutMs);
    const askedAt = this.#env.clock.monotonic();
    return { askedAt, ...(await this.#ask(timeoutMs, () => this.#meters.consume(this.name, amount, rule, ahead))) };
  }

  async left(timeoutMs: number): Promise<number> {
    if (this.#meters.left === undefined)
      throw unsupported(`${this.#engine} cannot report the remaining capacity of a rate limit`);
    return this.#ask(timeoutMs, () => this.#meters.left!(this.name, this.#rule));
  }

  async reset(timeoutMs: number): Promise<void> {
    if (this.#meters.reset === undefined) throw unsupported(`${this.#engine} cannot reset rate limits`);
    await this.#pace.questions.ask(`resetting ${this.name}`, timeoutMs, () => this.#meters.reset!(this.name));
  }

  /** Waits until `at`, unless `enough` is left before, or `stop` aborts. Whoever comes after a reset stands behind the first in line, so that one must not sleep through it. */
  async isResetBefore(at: number, enough: number, stop: AbortSignal): Promise<boolean> {
    const { clock } = this.#env;
    // There is the time for a pause and a look: an engine that is silent or away makes nobody late, and fails nobody.
    for (let owedMs = 0; this.#meters.left !== undefined && at - clock.monotonic() > 2 * KNOWN_MAX_MS; ) {
      const roundMs = ++this.#pace.looking * LOOKS_APART_MS;
      owedMs = (owedMs > 0 ? Math.min(owedMs, roundMs) : roundMs) - KNOWN_MAX_MS;
      await sleepUnlessAborted(this.#env, KNOWN_MAX_MS, stop);
      this.#pace.looking -= 1;
      if (stop.aborted) return false;
      if (owedMs > 0) continue;
      if ((await this.left(KNOWN_MAX_MS).catch(() => Number.NEGATIVE_INFINITY)) >= enough) return true;
    }
    await sleepUnlessAborted(this.#env, Math.max(0, at - clock.monotonic()), stop);
    return false;
  }

  async #count(amount: number, quota: Quota, timeoutMs: number): Promise<Answer> {
    const [{ clock }, pace] = [this.#env, this.#pace];
    for (let isAgain = false; ; isAgain = true) {
      let askedAt = clock.monotonic();
      const again = (): void => {
        askedAt = clock.monotonic();
      };
      const { waitMs } = await this.#ask(timeoutMs, () => {
        again();
        return this.#meters.consumeWithin!(this.name, amount, quota, again);
      }).catch((error: unknown) => {
        if (!isAgain || !(error instanceof EngineError)) throw error;
        // The first count stands.
        throw asUnknown(error);
      });
      const tookMs = clock.monotonic() - askedAt;
      const isLate = tookMs > Math.max(LATE_MS, LATE_PART * quota.windowMs);
      // A refusal writes nothing, and may be quick where counting is not.
      if (isAgain && (isLate || waitMs > 0)) pace.isSlow = true;
      else if (waitMs === 0 && tookMs <= LATE_MS) pace.isSlow = false;
      if (isLate && waitMs === 0 && !pace.isSlow && !pace.lostCounts.get(this.key)) continue;
      if (waitMs === 0) pace.lostCounts.delete(this.key);
      else if (isAgain) pace.lostCounts.set(this.key, true);
      return { askedAt, waitMs };
    }
  }
}

function ruleOf(engine: Backend<never>, options: MeterOptions): TokenBucket | Quota {
  const { meters } = engine;
  const { perSecond, burst, max, windowMs } = options ?? {};
  if ((perSecond === undefined) === (max === undefined) || (max === undefined) !== (windowMs === undefined))
    throw invalid('a limit needs either perSecond, or both max and windowMs');
  if (meters === undefined)
    throw unsupported(`${engine.name} does not support rate limits, which need one write per call`);
  if (perSecond !== undefined) {
    checkAbove('perSecond', perSecond, 0);
    return { perSecond, burst: checkAbove('burst', burst ?? Math.max(1, Math.floor(perSecond)), 0) };
  }
  if (burst !== undefined)
    throw invalid('burst applies only to perSecond: with max, the whole quota can be used at once');
  if (!Number.isInteger(max) || max! < 1 || max! > MAX)
    throw invalid(`max must be an integer from 1 to ${MAX}, not ${shown(max)}: use perSecond for higher limits`);
  if (meters.consumeWithin === undefined)
    throw unsupported(`${engine.name} supports only limits with perSecond, not with max`);
  return { max: max!, windowMs: clampDuration(checkAbove('windowMs', windowMs!, 0)) };
}

const unsupported = (why: string): EngineError =>
  new EngineError('unsupported', `${why}: use another backend for this limit`);
