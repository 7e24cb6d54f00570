/**
 * All callers of one limit in this process stand in one line, and one loop asks the engine for them: for the first ones together, one request at a time. Nobody has a request
 * of his own, so order, priority, giving up and closing mean the same whether the limit or the way to the engine holds them up. See docs/decisions/0016.
 */
import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { backlogOf, type Caller, Callers, type Wish } from './callers.ts';
import type { Limits } from './limits.ts';
import type { Answer, Meter } from './meter.ts';
import { Portions } from './portions.ts';
import { AMOUNTS_MAX, KNOWN_MAX_MS, Refusals } from './refusals.ts';

/** So many times as long as a burst takes to come back, or seconds, it is remembered that a caller has given up: each process loses no more than a tenth of a rate that way. */
const IMPATIENT_TURNS = 10;
/** A question that comes at the very moment may find a debt that is nothing but rounding. */
const ROUNDING_MS = 0.01;

/** There is not enough for the first who waits. Meanwhile the engine is asked only for those who do not. */
interface Sleep {
  readonly first: Caller;
  readonly turnAt: number;
  /** His amount was spent ahead, and may be used then. */
  readonly isPaid: boolean;
  readonly end: AbortController;
}

interface Request {
  readonly answer: Promise<Answer>;
  readonly timeoutMs: number;
  /** Those who wait were asleep when it left: its silence is not theirs. */
  readonly isBesideWaiters: boolean;
}

export class LimitLine {
  readonly #env: EngineEnv;
  readonly #limits: Limits<LimitLine>;
  readonly #meter: Meter;
  readonly #refusals: Refusals;
  readonly #callers = new Callers();
  /** Of all who have come since the line was empty: as a rule one. */
  readonly #timeouts = new Set<number>();
  #portions: Portions;
  #calls = 0;
  #sleep: Sleep | undefined;
  #request: Request | undefined;
  #isServing = false;
  #hasFailed = false;

  constructor(env: EngineEnv, limits: Limits<LimitLine>, meter: Meter) {
    this.#env = env;
    this.#limits = limits;
    this.#meter = meter;
    this.#refusals = new Refusals(meter.perSecond);
    this.#portions = new Portions(meter.most);
  }

  /** Resolves with 0 when it was taken, else with when to ask again. */
  enter(wish: Wish): Promise<number> {
    return new Promise((resolve, reject) => {
      const now = this.#env.clock.monotonic();
      const known = wish.waits ? undefined : this.#refusals.known(wish.amount, now, false);
      if (known !== undefined) return resolve(known.waitMs);
      const caller: Caller = {
        wish,
        number: ++this.#calls,
        giveUpAt: now + wish.waitMaxMs,
        timer: undefined,
        isAskedFor: false,
        resolve,
        reject,
        handleEvent: () => this.#giveUp(caller),
      };
      onAbort(wish.signal, caller);
      if (wish.waitMaxMs === 0) this.#callers.hurried.add(caller);
      else if (wish.waitMaxMs !== Number.POSITIVE_INFINITY)
        caller.timer = this.#env.timers.at(Instant.of(caller.giveUpAt), () => this.#hurry(caller));
      this.#callers.add(caller);
      this.#timeouts.add(wish.timeoutMs);
      this.#watch(wish.timeoutMs);
      this.#wake();
    });
  }

  forgetRefusals(): void {
    this.#refusals.forget();
  }

  /** Sends away all who wait. */
  close(reason: unknown): void {
    for (const caller of this.#callers) if (caller.wish.waits) this.#out(caller).reject(reason);
    this.#wake();
  }

  #wake(): void {
    if (!this.#isServing) void this.#serve();
  }

  async #serve(): Promise<void> {
    this.#isServing = true;
    this.#limits.lines.set(this.#meter.key, this);
    // Those who are called back together ask again together.
    await undefined;
    for (let next = this.#next(); next.length > 0; next = this.#next()) await this.#askFor(next);
    this.#isServing = false;
    if (!this.#callers.isEmpty) return;
    this.#limits.lines.delete(this.#meter.key);
    this.#timeouts.clear();
    this.#portions = new Portions(this.#meter.most);
  }

  /** Answers those for whom nobody need ask, and gives the first of the others: a portion, or one. */
  #next(): Caller[] {
    const callers = this.#callers;
    this.#endIdleSleep();
    for (const caller of callers.hurried) this.#refuseIfBehind(caller);
    this.#endIdleSleep();
    const now = this.#env.clock.monotonic();
    const next: Caller[] = [];
    let sum = 0;
    for (const caller of this.#sleep === undefined ? callers : [...callers.hurried].filter(({ wish }) => !wish.waits)) {
      const known = this.#refusals.known(caller.wish.amount, now, false);
      if (known !== undefined && now + known.waitMs > caller.giveUpAt) {
        this.#refuse(caller, known.waitMs);
        continue;
      }
      sum += caller.wish.amount;
      if (next.length > 0 && sum > this.#portions.size) break;
      next.push(caller);
    }
    return next;
  }

  async #askFor(callers: readonly Caller[]): Promise<void> {
    const sum = callers.reduce((total, { wish }) => total + wish.amount, 0);
    const [number, askedAt] = [this.#calls, this.#env.clock.monotonic()];
    const alone = callers.length === 1 ? callers[0] : undefined;
    const mayGoAhead = alone !== undefined && this.#maySpendAhead(alone.wish, askedAt);
    // It costs some engines more.
    const ahead = mayGoAhead && this.#portions.isShort;
    const known = ahead ? undefined : this.#refusals.known(sum, askedAt, alone === undefined);
    const answer = known === undefined ? await this.#send(callers, sum, ahead) : { askedAt, ...known };
    if (answer === undefined) return;
    if (answer.waitMs === 0) {
      this.#portions.granted(sum, number);
      return this.#handOut(sum, callers);
    }
    this.#portions.refused(sum, number);
    if (alone === undefined) return;
    if (known === undefined && answer.isAhead !== true) this.#refusals.note(sum, answer.askedAt, answer.waitMs);
    if (known === undefined) this.#refuseAlike(sum, number, answer);
    if (mayGoAhead && !ahead) return;
    const turnAt = this.#env.clock.monotonic() + answer.waitMs;
    if (!alone.wish.waits || turnAt > alone.giveUpAt) return this.#refuse(alone, answer.waitMs);
    const isPaid = answer.isAhead === true;
    // Another process has spent ahead, and may again as soon as that is paid: so the next question must be there at that moment, or it is refused for ever.
    const debtMs = ahead && !isPaid ? answer.waitMs - this.#meter.timeFor(sum) + ROUNDING_MS : 0;
    const sleep = { first: alone, turnAt, isPaid, end: new AbortController() };
    void this.#sleepUntil(debtMs > 0 ? askedAt + Math.max(1, debtMs) : turnAt, sleep);
  }

  /** There was too little for those, too, who had come by then, have no time, and want as much. The refusal may be over as it arrives, and each would be asked for by himself. */
  #refuseAlike(amount: number, number: number, { askedAt, waitMs }: Answer): void {
    // Where it lasts, `Refusals` answers them, each with his own time.
    if (Math.min(waitMs, KNOWN_MAX_MS) > AMOUNTS_MAX * (this.#env.clock.monotonic() - askedAt)) return;
    for (const caller of this.#callers.hurried) {
      const more = caller.wish.amount - amount;
      if (caller.number <= number && more >= 0) this.#refuse(caller, waitMs + this.#meter.timeFor(more));
    }
  }

  /** What is spent ahead is gone; so who may soon give up does not. */
  #maySpendAhead({ waitMaxMs, signal }: Wish, now: number): boolean {
    if (this.#meter.perSecond === undefined || waitMaxMs !== Number.POSITIVE_INFINITY) return false;
    return signal === undefined || !this.#limits.isImpatient(this.#meter.name, now);
  }

  /** Undefined when it has failed, which those concerned have heard. */
  async #send(callers: readonly Caller[], sum: number, ahead: boolean): Promise<Answer | undefined> {
    const timeoutMs = Math.max(...this.#timeouts);
    const answer = this.#meter.consume(sum, ahead, timeoutMs);
    const request = { answer, timeoutMs, isBesideWaiters: this.#sleep !== undefined };
    this.#request = request;
    for (const each of this.#timeouts) this.#watch(each);
    for (const caller of callers) caller.isAskedFor = true;
    try {
      await answer;
      this.#hasFailed = false;
      return answer;
    } catch (error) {
      for (const caller of callers) this.#out(caller).reject(error);
      // One failure may be of one connection. Behind an engine that takes its time for each, callers would pile up.
      if (this.#hasFailed || Object(error).code === 'timed-out') this.#failAll(request, timeoutMs, error);
      this.#hasFailed = true;
      return undefined;
    } finally {
      this.#request = undefined;
      for (const caller of callers) caller.isAskedFor = false;
    }
  }

  /** For those who bear less silence than the request that is under way. */
  #watch(timeoutMs: number): void {
    const request = this.#request;
    if (request === undefined || timeoutMs >= request.timeoutMs) return;
    const over = this.#meter.within(timeoutMs, () => request.answer.catch(() => {}));
    over.catch((error: unknown) => this.#failAll(request, timeoutMs, error));
  }

  /** They have waited for the same silence, or outage. */
  #failAll({ isBesideWaiters }: Request, silentMs: number, error: unknown): void {
    for (const caller of this.#callers) {
      const { timeoutMs, waits } = caller.wish;
      if (timeoutMs <= silentMs && !(waits && isBesideWaiters)) this.#out(caller).reject(error);
    }
  }

  /** Where all give up after the same time, the first are always about to: what was granted for them is for the next. At once, or it would be more than the limit allows then. */
  #handOut(amount: number, meant: readonly Caller[]): void {
    const there = meant.filter((caller) => this.#callers.has(caller));
    for (const caller of there) this.#out(caller).resolve(0);
    if (there.length === meant.length) return;
    let used = there.reduce((sum, { wish }) => sum + wish.amount, 0);
    for (const caller of this.#callers) {
      used += caller.wish.amount;
      if (used > amount) return;
      this.#out(caller).resolve(0);
    }
  }

  async #sleepUntil(at: number, sleep: Sleep): Promise<void> {
    const { first, isPaid, end } = sleep;
    const { amount } = first.wish;
    this.#sleep = sleep;
    // What was spent ahead is a debt, which a reset forgives.
    const isReset = await this.#meter.isResetBefore(at, isPaid ? 0 : amount, end.signal);
    if (end.signal.aborted) return;
    this.#sleep = undefined;
    const urgent = this.#callers.firstWaiter;
    if (isReset) this.#refusals.forget();
    else if (isPaid) this.#handOut(amount, [urgent?.wish.amount === amount ? urgent : first]);
    this.#wake();
  }

  /** Who has spent nothing makes way at once: there may be enough for one who needs less. */
  #endIdleSleep(): void {
    const sleep = this.#sleep;
    if (sleep === undefined) return;
    const first = this.#callers.firstWaiter;
    if (sleep.isPaid ? first !== undefined : first === sleep.first) return;
    sleep.end.abort();
    this.#sleep = undefined;
  }

  #hurry(caller: Caller): void {
    this.#callers.hurried.add(caller);
    this.#endIdleSleep();
    this.#refuseIfBehind(caller);
    this.#wake();
  }

  /** Not for the way to the engine alone: who has no time gets what is there. */
  #refuseIfBehind(caller: Caller): void {
    const sleep = this.#sleep;
    if (caller.isAskedFor || caller === sleep?.first) return;
    if (sleep !== undefined && caller.wish.waits) {
      const counted = this.#callers.has(sleep.first) ? backlogOf(sleep.first) : 0;
      const othersMs = this.#meter.timeFor(Math.max(0, this.#callers.backlog(caller.wish.priority) - counted));
      this.#out(caller).resolve(Math.max(1, sleep.turnAt - this.#env.clock.monotonic() + othersMs));
    } else if (caller.number <= this.#portions.overrun) this.#refuse(caller, this.#meter.timeFor(caller.wish.amount));
  }

  /** Who would wait finds others before him when he comes again. */
  #refuse(caller: Caller, waitMs: number): void {
    const { waits, priority } = caller.wish;
    this.#out(caller).resolve(Math.max(1, waitMs, waits ? this.#meter.timeFor(this.#callers.backlog(priority)) : 0));
  }

  #giveUp(caller: Caller): void {
    const meter = this.#meter;
    if (meter.perSecond !== undefined) {
      const forMs = IMPATIENT_TURNS * Math.max(1000, meter.timeFor(meter.most));
      this.#limits.noteImpatience(meter.name, this.#env.clock.monotonic(), forMs);
    }
    this.#out(caller).reject(caller.wish.signal!.reason);
    this.#wake();
  }

  #out(caller: Caller): Caller {
    if (!this.#callers.delete(caller)) return caller;
    caller.timer?.[Symbol.dispose]();
    offAbort(caller.wish.signal, caller);
    return caller;
  }
}
