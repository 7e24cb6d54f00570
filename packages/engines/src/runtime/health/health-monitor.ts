/** What may pass is asked again without a word, in many places. When it does not pass, that is told here, once for all of them. */
import { Doubts } from './transient-refusals.ts';
import { EngineError } from '../errors/engine-error.ts';
import { GAP_MS, SILENCE_STEP_MS, STALL_MS, Stalls } from './stall-detector.ts';
import type { EngineEnv } from '../async/time.ts';

const LASTING_MS = 10_000;
/** A question that has failed so lately is being asked again and again. */
const INSISTING_MS = 1000;
/** Fewer may be hiccups, between which all was well. */
const FAILURES_MIN = 4;
const FAILING_MAX = 1000;

/** A relay tells of its own. */
const TABLES: readonly PropertyKey[] = ['leases', 'records', 'logs', 'meters'];
const PORTS: readonly PropertyKey[] = [...TABLES, 'outboxes'];

const isAway = (error: unknown): error is EngineError =>
  error instanceof EngineError && (error.code === 'unavailable' || error.code === 'timed-out');

/** The same engine, with a warning when it has failed or been silent for ten seconds; with another only after it has worked. Sets no timer. */
export function tellingOutages<E extends { readonly name: string }>(env: EngineEnv, engine: E): E {
  const outage = new Outage(env, engine.name);
  const ports = new Map<PropertyKey, object>();
  return new Proxy(engine, {
    get(_target, name) {
      const part = Reflect.get(engine, name) as unknown;
      if (typeof part === 'function' && name === 'prepare') return () => outage.logIn(part.call(engine));
      if (typeof part === 'function')
        return name === 'now' ? Reflect.get(followed(name, engine, outage), name) : part.bind(engine);
      if (!part || !(PORTS.includes(name) || name === 'transactions')) return part;
      if (!ports.has(name))
        ports.set(name, name === 'transactions' ? withLogins(part, outage) : followed(name, part, outage));
      return ports.get(name);
    },
  });
}

function followed(portName: PropertyKey, port: object, outage: Outage): object {
  return new Proxy(port, {
    get(_target, name) {
      const method = Reflect.get(port, name) as unknown;
      if (typeof method !== 'function') return method;
      return (...args: unknown[]) => {
        const answer: unknown = method.apply(port, args);
        return typeof Object(answer).then === 'function'
          ? outage.follow(portName, name, args[0], answer as Promise<unknown>)
          : answer;
      };
    },
  });
}

/** They last as long as the caller's work, and fail with it: so only their login is looked at. */
function withLogins(transactions: object, outage: Outage): object {
  return new Proxy(transactions, {
    get(_target, name) {
      const part = Reflect.get(transactions, name) as unknown;
      if (typeof part !== 'function' || name === 'client') return part;
      if (name !== 'run') return part.bind(transactions);
      return (work: unknown) => outage.logIn(part.call(transactions, work) as Promise<unknown>);
    },
  });
}

const OF_METERS: readonly PropertyKey[] = ['consume', 'consumeWithin', 'left', 'reset'];

function questionOf(method: PropertyKey, subject: unknown): string {
  return `${String(method)} ${typeof subject === 'string' ? subject : (subject as { name?: string } | undefined)?.name}`;
}

/** A renewal is no sign of that: a server that is full still takes it. */
function hasWritten(method: PropertyKey, answer: unknown): boolean {
  if (method === 'append') return answer === true;
  if (method === 'consume' || method === 'consumeWithin') return Object(answer).waitMs === 0;
  const { token, stored } = Object(answer) as { readonly token?: unknown; readonly stored?: unknown };
  return (method === 'acquire' && token !== undefined) || stored === true;
}

/** Credentials that have worked before are probably being rotated. That must not stop leaders and relays permanently. */
function asPassingLogin(error: unknown): unknown {
  if (!(error instanceof EngineError && error.code === 'refused' && error.reason === 'login-rejected')) return error;
  const { message, reason, cause } = error;
  // PostgreSQL poolers also use this SQLSTATE when they lose the server in the middle of a statement.
  const outcome = Object(cause).code === 'XX000' ? 'unknown' : 'not-applied';
  return new EngineError('unavailable', message, { reason, outcome, cause });
}

class Outage {
  readonly #env: EngineEnv;
  readonly #engine: string;
  /** A server that only reads, or is full, answers much. It works again when it has written, or has answered one of these, and none of them fails still. With when each failed last. */
  readonly #failing = new Map<string, number>();
  #failures: { readonly since: number; readonly last: number; readonly count: number } | undefined;
  /** Since the first question after the last answer or error. */
  #silence: { readonly lastedMs: number; readonly last: number } | undefined;
  readonly #stalls = new Stalls();
  readonly #doubts = new Doubts();
  /** The last time that anything but a meter has failed. */
  #storeFailedAt = Number.NEGATIVE_INFINITY;
  /** The last write among failures. */
  #wroteAt = Number.NEGATIVE_INFINITY;
  /** One of those that failed has been answered, and nothing has failed since. */
  #isMending = false;
  #isTold = false;
  #hasAnswered = false;

  constructor(env: EngineEnv, engine: string) {
    this.#env = env;
    this.#engine = engine;
  }

  follow(port: PropertyKey, method: PropertyKey, subject: unknown, answer: Promise<unknown>): Promise<unknown> {
    const now = this.#env.clock.monotonic();
    const { lastedMs = 0, last = now } = this.#silence ?? {};
    this.#silence = { lastedMs: lastedMs + Math.min(now - last, SILENCE_STEP_MS), last: now };
    if (this.#silence.lastedMs >= LASTING_MS)
      this.#tell('the server is not responding, or the client has no free connection');
    const mayStall = TABLES.includes(port);
    if (mayStall && this.#stalls.asks(method, now)) this.#tellStall(port, method);
    const question = (): string => questionOf(method, subject);
    return answer.then(
      (value) => {
        this.#hasAnswered = true;
        if (mayStall) this.#stalls.answered(method);
        this.#doubts.answered(method, question);
        this.#answered(method, subject, value);
        return value;
      },
      (error: unknown) => {
        const told = this.#doubts.judge(method, question(), this.#told(error), this.#env.clock.monotonic());
        if (mayStall && isAway(told)) this.#stalls.failed(method, told.message);
        else if (mayStall) this.#stalls.answered(method);
        this.#failed(method, question(), told);
        return Promise.reject(told);
      },
    );
  }

  logIn(answer: Promise<unknown>): Promise<unknown> {
    return answer.then(
      (value) => {
        this.#hasAnswered = true;
        return value;
      },
      (error: unknown) => Promise.reject(this.#told(error)),
    );
  }

  #told(error: unknown): unknown {
    return this.#hasAnswered ? asPassingLogin(error) : error;
  }

  #answered(method: PropertyKey, subject: unknown, value: unknown): void {
    this.#silence = undefined;
    if (this.#failing.size > 0) {
      // In a cluster of Redis, meters are on other masters too.
      if (OF_METERS.includes(method) && this.#env.clock.monotonic() - this.#storeFailedAt <= GAP_MS) return;
      if (hasWritten(method, value)) this.#wroteAt = this.#env.clock.monotonic();
      if (this.#failing.delete(questionOf(method, subject))) this.#isMending = true;
      if (!this.#isMending && !hasWritten(method, value)) return;
      // One whose disk is full still changes rows in their place.
      const since = this.#env.clock.monotonic() - INSISTING_MS;
      for (const failedAt of this.#failing.values()) if (failedAt > since) return;
      this.#failing.clear();
    }
    this.#failures = undefined;
    this.#isTold = false;
  }

  #failed(method: PropertyKey, question: string, error: unknown): void {
    const silentMs = this.#silence?.lastedMs ?? 0;
    this.#silence = undefined;
    if (!isAway(error)) return;
    this.#isMending = false;
    const now = this.#env.clock.monotonic();
    if (!OF_METERS.includes(method)) this.#storeFailedAt = now;
    if (this.#failing.size < FAILING_MAX || this.#failing.has(question)) this.#failing.set(question, now);
    const before = this.#failures;
    const { since, count } =
      before !== undefined && now - before.last <= GAP_MS ? before : { since: now - silentMs, count: 0 };
    this.#failures = { since, last: now, count: count + 1 };
    if (now - since >= LASTING_MS && count + 1 >= FAILURES_MIN) this.#tell(error.message);
  }

  #tellStall(port: PropertyKey, method: PropertyKey): void {
    if (!this.#stalls.noteWarning(this.#env.clock.monotonic()) || this.#isTold) return;
    const what = `some ${String(port)} of ${this.#engine} have been unavailable for ${STALL_MS / 1000} seconds`;
    const why =
      this.#stalls.whyOf(method) ??
      'no response, possibly because a table or row is locked or a standby is unreachable';
    process.emitWarning(`${what}: ${why}`, { code: 'QUORATE_UNAVAILABLE' });
  }

  /** Also after a stall was told: this is worse, unless other writes still get through. */
  #tell(why: string): void {
    const now = this.#env.clock.monotonic();
    const isKnown = !this.#stalls.noteWarning(now) && now - this.#wroteAt < LASTING_MS;
    if (isKnown || this.#isTold) return;
    this.#isTold = true;
    const what = `${this.#engine} has been unavailable for ${LASTING_MS / 1000} seconds; jobs, elections and relays are waiting for it`;
    process.emitWarning(`${what}: ${why}`, { code: 'QUORATE_UNAVAILABLE' });
  }
}
