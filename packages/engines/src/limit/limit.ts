import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import { checkAbove, checkFunction, checkKnown, type Names } from '../arguments.ts';
import { EngineError, invalid, shown } from '../engine-error.ts';
import type { Lines, Want } from '../lock/line.ts';
import { Operation } from '../operations/operation.ts';
import type { Engine, MeterLimit, Meters, Quota, Spent } from '../ports.ts';
import { type EngineEnv, limited, orAborted, wait } from '../world.ts';
import { Crowd, NOT_ASKED, type Wish } from './crowd.ts';
import { isImpatient, noteImpatience } from './impatience.ts';
import { KNOWN_MAX_MS, Refusals } from './refusals.ts';

const WAIT: Names<WaitOptions> = { amount: true, signal: true, priority: true, waitMaxMs: true };
const SPEND: Names<SpendOptions> = { amount: true };

/** Either a smooth rate, by `perSecond`, or a strict quota, by `max` and `windowMs`. All instances must say the same. */
export interface LimitOptions {
  /** On average, over any length of time. */
  readonly perSecond?: number | undefined;
  /** How many may come at once after a pause, besides the rate. Default: as many as in a second. */
  readonly burst?: number | undefined;
  /** Never more than that within any `windowMs`, wherever that begins: what services mean by "100 a minute". At most 10,000. */
  readonly max?: number | undefined;
  readonly windowMs?: number | undefined;
  /** How long the engine may be silent. Default 5,000. */
  readonly timeoutMs?: number | undefined;
  /** What becomes of a call when the engine cannot be asked. `reject`, the default: it fails as the engine did. `allow`: it passes, uncounted. */
  readonly onFailure?: 'reject' | 'allow' | undefined;
}

export interface SpendOptions {
  /** What it costs: tokens, bytes, places. Default 1. */
  readonly amount?: number | undefined;
}

export interface WaitOptions extends SpendOptions {
  /** Gives up waiting. With `perSecond`, who was next in this process may have spent its amount already; then, for as long as callers keep giving up, those with a signal spend nothing ahead, and cheaper calls of other processes may overtake them. */
  readonly signal?: AbortSignal | undefined;
  /** Who has more goes before others who wait in this process; with `perSecond`, the first of them stays first when it waits for another amount. Default 0. */
  readonly priority?: number | undefined;
  /** Rejects with `rate-limited` rather than wait for longer. 0: it never waits. Default: for as long as it takes. An engine that is silent is waited for besides: see `timeoutMs`. */
  readonly waitMaxMs?: number | undefined;
}

interface Ends {
  readonly signal: AbortSignal | undefined;
  readonly stop: AbortSignal | undefined;
}

export interface Verdict {
  readonly taken: boolean;
  /** 0 when it was taken. */
  readonly retryAfterMs: number;
}

const TAKE = new Operation('limit.take');

/** As many times have to be kept for a quota. */
const MAX = 10_000;
/** A call that a quota has counted longer ago would go out too close to those of the next window: it is counted anew. */
const LATE_MS = 1000;
/** Or that part of the window: of a long one, a second count takes much and makes up for little. */
const LATE_PART = 0.01;

/** So many times as long as a burst takes to come back, or seconds, it is remembered that a caller has given up: each process loses no more than a tenth of a rate that way. */
const IMPATIENT_TURNS = 10;

/** A question that comes at the very moment may find a debt that is nothing but rounding. */
const ROUNDING_MS = 0.01;

/**
 * By their lines, the engines at which asking again was late as well, or in vain, and nothing was granted in time since. One that is always so delays all windows alike, and would
 * otherwise let nothing pass. Not in a `Limit`, of which a program may make one for each call or customer.
 */
const slow = new WeakSet<Lines>();

const always = (): boolean => true;

/** Only their order counts. */
let calls = 0;

/** What all instances together may do in a time. */
export class Limit {
  readonly name: string;
  readonly #engine: string;
  readonly #env: EngineEnv;
  readonly #lines: Lines;
  readonly #timeoutMs: number;
  readonly #isOpen: boolean;
  readonly #most: number;
  readonly #spend: Spending[1];
  readonly #meters: Meters;
  readonly #rule: MeterLimit | Quota;
  /** A quota counts calls. */
  readonly #isWhole: boolean;
  readonly #crowd: Crowd;
  readonly #refusals: Refusals;
  /** Until the next answer: how the first in line has timed out, and the last call that had been made by then. */
  #silence: { readonly error: EngineError; readonly number: number } | undefined;

  /** `lines`: those of limits alone. */
  constructor(engine: Engine<never>, env: EngineEnv, lines: Lines, name: string, options: LimitOptions) {
    const { timeoutMs = 5000, onFailure = 'reject' } = options ?? {};
    this.#timeoutMs = checkAbove('timeoutMs', timeoutMs, 0);
    if (onFailure !== 'reject' && onFailure !== 'allow')
      throw invalid(`onFailure must be 'reject' or 'allow', not ${shown(onFailure)}`);
    this.#isOpen = onFailure === 'allow';
    this.name = name;
    this.#engine = engine.name;
    this.#env = env;
    this.#lines = lines;
    [this.#most, this.#spend, this.#meters, this.#rule] = spendingOf(engine, name, options);
    this.#isWhole = options?.max !== undefined;
    this.#refusals = new Refusals(options?.perSecond);
    this.#crowd = new Crowd(
      this.#most,
      async (amount, isSum) => this.#known(amount, isSum) ?? this.#request(amount, false),
    );
  }

  /** Takes it if it is there, and never waits. Rejects only when the engine cannot be asked. */
  tryTake(options: SpendOptions = {}): Promise<Verdict> {
    return TAKE.isObserved ? this.#observed(options, false, () => this.#tryTake(options)) : this.#tryTake(options);
  }

  async #tryTake(options: SpendOptions): Promise<Verdict> {
    checkKnown('limit.tryTake', options, SPEND);
    const spent = await this.#ask(
      { amount: this.#checked(options.amount ?? 1), priority: 0, hasGivenUp: always },
      false,
    );
    return { taken: spent.waitMs === 0, retryAfterMs: spent === NOT_ASKED ? 1 : Math.ceil(spent.waitMs) };
  }

  /** Waits until it is there: in turn, by priority within this process. With `perSecond`, nobody who needs much is overtaken for ever by those who need little. */
  take(options: WaitOptions = {}): Promise<void> {
    return TAKE.isObserved ? this.#observed(options, true, () => this.#take(options)) : this.#take(options);
  }

  #observed<T>({ amount = 1 }: SpendOptions, waits: boolean, work: () => Promise<T>): Promise<T> {
    return TAKE.trace({ engine: this.#engine, name: this.name, amount, waits }, work);
  }

  async #take(options: WaitOptions): Promise<void> {
    checkKnown('limit.take', options, WAIT);
    const { signal, priority = 0, waitMaxMs = Number.POSITIVE_INFINITY } = options;
    const amount = this.#checked(options.amount ?? 1);
    if (typeof priority !== 'number' || Number.isNaN(priority))
      throw invalid(`priority must be a number, not ${shown(priority)}`);
    if (!(waitMaxMs >= 0)) throw invalid(`waitMaxMs must be a number from 0 on, not ${shown(waitMaxMs)}`);
    signal?.throwIfAborted();
    if (this.#lines.closing.aborted) await this.#lines.refuse();
    const want: Want = { amount, number: ++calls, isPaid: false };
    const giveUpAt = waitMaxMs === Number.POSITIVE_INFINITY ? waitMaxMs : this.#env.clock.monotonic() + waitMaxMs;
    // As long as there is enough for all, nobody waits for another's answer.
    if (this.#lines.isEmpty(this.name)) {
      const wish = { amount, priority, waitMaxMs, hasGivenUp: this.#givingUp(signal, giveUpAt) };
      const asked = this.#ask(wish, false);
      // With a signal and without in as many steps: who are answered together go on in their order.
      const spent = await (signal === undefined ? asked.then() : orAborted(asked, signal));
      if (spent.waitMs === 0) return;
      if (spent.waitMs > waitMaxMs) throw this.#refusal(spent === NOT_ASKED ? waitMaxMs : spent.waitMs);
    }
    if (waitMaxMs === Number.POSITIVE_INFINITY) return this.#wait(want, priority, { signal, stop: signal }, waitMaxMs);
    signal?.throwIfAborted();
    const stop = new AbortController();
    const abort = { handleEvent: () => stop.abort(signal?.reason) };
    const timer = this.#env.timers.at(Instant.of(giveUpAt), () => stop.abort(this.#refusalBehind(giveUpAt)));
    onAbort(signal, abort);
    try {
      await this.#wait(want, priority, { signal, stop: stop.signal }, giveUpAt);
    } finally {
      offAbort(signal, abort);
      timer[Symbol.dispose]();
    }
  }

  #givingUp(signal: AbortSignal | undefined, at: number): Wish['hasGivenUp'] {
    if (signal === undefined && at === Number.POSITIVE_INFINITY) return undefined;
    return () => signal?.aborted === true || this.#env.clock.monotonic() > at;
  }

  /** Runs `fn` when it is its turn, and gives what that gives. */
  async run<T>(fn: () => T | Promise<T>, options: WaitOptions = {}): Promise<T> {
    checkFunction('fn', fn);
    await this.take(options);
    return fn();
  }

  /** How many could be taken now, by anybody. Takes none. */
  async left(): Promise<number> {
    const { left } = this.#meters;
    if (left === undefined) throw unsupported(`${this.#engine} does not tell what is left`);
    const look = (): Promise<number> => left.call(this.#meters, this.name, this.#rule);
    return Math.max(0, Math.floor(await limited(this.#env, this.#timeoutMs, `asking for ${this.name}`, look)));
  }

  /** As if nobody had taken any, for all instances within a second, and within two for those who wait already. */
  async reset(): Promise<void> {
    const { reset } = this.#meters;
    if (reset === undefined) throw unsupported(`${this.#engine} resets no limits`);
    await limited(this.#env, this.#timeoutMs, `resetting ${this.name}`, () => reset.call(this.#meters, this.name));
    this.#refusals.forget();
  }

  /** `signal`: the caller's. `stop`: also when the time is up; but an answer that is on its way then is waited for, since it may have spent something. */
  async #wait(want: Want, priority: number, { signal, stop }: Ends, giveUpAt: number): Promise<void> {
    const { amount } = want;
    let leave: (() => void) | undefined;
    let asked: Promise<Spent> | undefined;
    try {
      leave = await this.#lines.enter(this.name, stop, priority, want);
      while (!want.isPaid) {
        if (this.#lines.moreUrgent(this.name, priority, want) !== undefined) {
          const again = this.#lines.enter(this.name, stop, priority, want);
          leave();
          leave = await again;
          continue;
        }
        // What is spent ahead is gone; so who may soon give up does not.
        const askedAt = this.#env.clock.monotonic();
        const mayGiveUp = signal !== undefined && isImpatient(this.#lines, this.name, askedAt);
        const ahead = giveUpAt === Number.POSITIVE_INFINITY && !mayGiveUp;
        asked = this.#ask({ amount, priority }, ahead, want);
        const { waitMs, isAhead } = await orAborted(asked, signal);
        asked = undefined;
        if (waitMs === 0) return;
        const turnAt = this.#env.clock.monotonic() + waitMs;
        if (turnAt > giveUpAt) throw this.#refusal(waitMs);
        this.#lines.expect(this.name, turnAt);
        // Another has spent ahead, and may again as soon as that is paid: so the next question must be there at that moment, or it is refused for ever.
        const debtMs = ahead && isAhead !== true ? this.#debtIn(waitMs, amount) : 0;
        const nextAt = debtMs > 0 ? askedAt + Math.max(1, debtMs) : turnAt;
        // Who has spent nothing makes way at once: there may be enough for one who needs less.
        const passed = isAhead === true ? undefined : this.#lines.whenPassed(this.name, priority, want);
        // What was spent ahead is a debt, which a reset forgives.
        const enough = isAhead === true ? 0 : amount;
        const isReset = await this.#isResetBefore(nextAt, enough, stop, passed);
        if (isReset) this.#refusals.forget();
        else if (isAhead === true && !this.#handOn(want, priority)) return;
      }
    } finally {
      if (signal?.aborted === true && 'perSecond' in this.#rule) {
        const forMs = IMPATIENT_TURNS * Math.max(1000, (this.#most / this.#rule.perSecond) * 1000);
        noteImpatience(this.#lines, this.name, this.#env.clock.monotonic(), forMs);
      }
      if (asked !== undefined && signal?.aborted === true) void this.#bequeath(asked, amount).finally(leave);
      else leave?.();
    }
  }

  /** Where all give up after the same time, the first in line is always about to: what he was being granted is for the next. */
  async #bequeath(asked: Promise<Spent>, amount: number): Promise<void> {
    const spent = await asked.catch(() => undefined);
    const next = this.#lines.moreUrgent(this.name, Number.NEGATIVE_INFINITY);
    if (spent?.waitMs === 0 && next !== undefined && next.amount <= amount) next.isPaid = true;
  }

  /** The part of `waitMs` that is not for `amount` itself to come. */
  #debtIn(waitMs: number, amount: number): number {
    return 'perSecond' in this.#rule ? waitMs - (amount / this.#rule.perSecond) * 1000 + ROUNDING_MS : 0;
  }

  /** What was spent ahead is for who has come since, and is more urgent. Only as a whole: a rest that is used later would be more than the rate allows then. */
  #handOn(want: Want, priority: number): boolean {
    const urgent = this.#lines.moreUrgent(this.name, priority, want);
    if (urgent?.amount !== want.amount) return false;
    urgent.isPaid = true;
    return true;
  }

  /** Waits until `turnAt`, unless `enough` is left or it is `passed` before. Whoever comes after a reset stands behind the first in line, so that one must not sleep through it. */
  async #isResetBefore(
    turnAt: number,
    enough: number,
    stop: AbortSignal | undefined,
    passed: AbortSignal | undefined,
  ): Promise<boolean> {
    const { clock } = this.#env;
    const { closing } = this.#lines;
    const { left } = this.#meters;
    const sleep = async (ms: number): Promise<void> => {
      await wait(this.#env, ms, stop, closing, passed).catch((error: unknown) => {
        if (error !== passed?.reason) throw error;
      });
    };
    // There is the time for a pause and a look: an engine that is silent or away makes nobody late, and fails nobody.
    while (left !== undefined && turnAt - clock.monotonic() > 2 * KNOWN_MAX_MS) {
      await sleep(KNOWN_MAX_MS);
      if (passed?.aborted) return false;
      const look = (): Promise<number> => left.call(this.#meters, this.name, this.#rule);
      const isThere = limited(this.#env, KNOWN_MAX_MS, `asking for ${this.name}`, look).then(
        (found) => found >= enough,
        () => false,
      );
      if (await orAborted(isThere, stop)) return true;
    }
    await sleep(Math.max(0, turnAt - clock.monotonic()));
    return false;
  }

  #refusal(waitMs: number): EngineError {
    const retryAfterMs = Math.max(1, Math.ceil(waitMs));
    const message = `${this.name}: the limit is reached, ask again in ${retryAfterMs} ms`;
    return new EngineError('rate-limited', message, { outcome: 'not-applied', retryAfterMs });
  }

  /** For who stands behind others: nothing is there before the first of them has had its turn. */
  #refusalBehind(now: number): EngineError {
    return this.#refusal((this.#lines.expected(this.name) ?? now) - now);
  }

  #checked(amount: number): number {
    if (checkAbove('amount', amount, 0) > this.#most)
      throw invalid(`amount must be at most ${this.#most}, or it would never be there at once, not ${amount}`);
    if (this.#isWhole && !Number.isInteger(amount))
      throw invalid(`amount must be a whole number with max, not ${amount}`);
    return amount;
  }

  /** `want`: of one who has stood in line, and so has waited for the same silence as the one before. */
  async #ask(wish: Wish, ahead: boolean, want?: Want): Promise<Spent> {
    try {
      if (want !== undefined && want.number <= (this.#silence?.number ?? 0)) throw this.#silence!.error;
      if (ahead) return await this.#request(wish.amount, true);
      // Who is refused at once would stand in line before those who are still being asked for.
      const isBehindOthers = wish.waitMaxMs !== undefined && this.#crowd.hasPatient;
      return await ((isBehindOthers ? undefined : this.#known(wish.amount, false)) ?? this.#crowd.spend(wish));
    } catch (error) {
      const isSilence = error instanceof EngineError && error.code === 'timed-out';
      if (isSilence && want !== undefined && error !== this.#silence?.error) this.#silence = { error, number: calls };
      if (this.#isOpen && error instanceof EngineError && error.retryable) return { waitMs: 0 };
      throw error;
    }
  }

  #known(amount: number, isSum: boolean): Spent | undefined {
    return this.#refusals.known(amount, this.#env.clock.monotonic(), isSum);
  }

  async #request(amount: number, ahead: boolean, isAgain = false): Promise<Spent> {
    let askedAt = this.#env.clock.monotonic();
    const again = (): void => {
      askedAt = this.#env.clock.monotonic();
    };
    const spend = (): Promise<Spent> => this.#spend(amount, ahead, again);
    const spent = await limited(this.#env, this.#timeoutMs, `asking for ${this.name}`, spend);
    this.#silence = undefined;
    const tookMs = this.#env.clock.monotonic() - askedAt;
    const isLate = 'windowMs' in this.#rule && tookMs > Math.max(LATE_MS, LATE_PART * this.#rule.windowMs);
    // A refusal writes nothing, and may be quick where counting is not.
    if (isAgain && (isLate || spent.waitMs > 0)) slow.add(this.#lines);
    else if (spent.waitMs === 0 && tookMs <= LATE_MS) slow.delete(this.#lines);
    if (isLate && spent.waitMs === 0 && !slow.has(this.#lines)) return this.#request(amount, ahead, true);
    if (spent.waitMs > 0 && spent.isAhead !== true) this.#refusals.note(amount, askedAt, spent.waitMs);
    return spent;
  }
}

type Spending = readonly [
  most: number,
  spend: (amount: number, ahead: boolean, again: () => void) => Promise<Spent>,
  meters: Meters,
  rule: MeterLimit | Quota,
];

function spendingOf(engine: Engine<never>, name: string, options: LimitOptions): Spending {
  const { meters } = engine;
  const { perSecond, burst, max, windowMs } = options ?? {};
  if ((perSecond === undefined) === (max === undefined) || (max === undefined) !== (windowMs === undefined))
    throw invalid('a limit needs either perSecond, or both max and windowMs');
  if (meters === undefined) throw unsupported(`${engine.name} is too slow for a write per call`);
  if (perSecond !== undefined) {
    checkAbove('perSecond', perSecond, 0);
    const limit = { perSecond, burst: checkAbove('burst', burst ?? Math.max(1, Math.floor(perSecond)), 0) };
    return [limit.burst, (amount, ahead) => meters.spend(name, amount, limit, ahead), meters, limit];
  }
  if (burst !== undefined) throw invalid('burst belongs to perSecond: with max, all may come at once');
  if (!Number.isInteger(max) || max! < 1 || max! > MAX)
    throw invalid(`max must be a whole number from 1 to ${MAX}, not ${shown(max)}: for more, give perSecond`);
  if (meters.spendWithin === undefined) throw unsupported(`${engine.name} has no quotas, only limits with perSecond`);
  const quota = { max: max!, windowMs: checkAbove('windowMs', windowMs!, 0) };
  return [quota.max, (amount, _ahead, again) => meters.spendWithin!(name, amount, quota, again), meters, quota];
}

const unsupported = (why: string): EngineError => new EngineError('unsupported', `${why}: keep this in another engine`);

export function checkLimit(limit: unknown): void {
  if (!(limit instanceof Limit)) throw invalid(`limit must be what shared.limit() gives, not ${shown(limit)}`);
}
