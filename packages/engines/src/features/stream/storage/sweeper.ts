/**
 * Applies retention to streams that nobody uses. A stream that will have something to delete has a reminder in the
 * backend, so the cost depends on what expires, and not on the number of streams.
 */
import { Instant, reasonOf } from '@quorate/patterns/base';
import type { StreamReminder } from '../../../ports/stream-store.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { isOutage } from '../../../runtime/errors/classify.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import { withoutAsyncContext } from '../../../runtime/process/async-context.ts';
import { Log, streamStoreOf } from './log.ts';
import { PendingWrites } from './pending-writes.ts';
import { REMOVED } from './records.ts';
import { forgetRemovals } from './removal.ts';
import { trimPage } from './retention.ts';

const MINUTE_MS = 60_000;
/** The longest time between two sweeps. It bounds how late this process finds the reminders of other processes. */
const IDLE_MS = 3_600_000;
/** The longest random delay of a sweep. It spreads the processes out, so that the first usually does all the work. */
const JITTER_MS = 10_000;

/** Returns the time for a reminder, rounded up to a whole minute so that several processes store the same one. */
export const reminderAt = (nowMs: number, inMs: number): number =>
  Math.ceil((nowMs + Math.max(1, inMs)) / MINUTE_MS) * MINUTE_MS;

/**
 * Assigns positions to a stream's pending events, and deletes its expired events and old `Removal` records. It does not
 * create the stream. Returns the milliseconds until more events may expire.
 *
 * @param isInUse Whether the caller appends to the stream or consumes it. Only then does `Header.defaultKeepMs` apply.
 */
export async function maintain<Tx>(log: Log<Tx>, isInUse: boolean): Promise<number> {
  const { shutdown } = log.context;
  let snapshot = await log.load([REMOVED]);
  await forgetRemovals(log, snapshot);
  if (snapshot.state.hasUnsequenced) {
    while (shutdown.phase === 'open' && (await log.sequence()));
    snapshot = await log.load();
  }
  if (await log.configure(snapshot)) snapshot = await log.load();
  while (shutdown.phase === 'open') {
    const dueInMs = await trimPage(log, snapshot, isInUse ? snapshot.keepMs : snapshot.chosenKeepMs);
    if (dueInMs > 0) return dueInMs;
    snapshot = await log.load();
  }
  return log.keepMs === Infinity ? Infinity : 0;
}

/** Warns that `maintain` has failed. Outages are left out, because the health monitor reports them. */
export function warnOfMaintenance<Tx>({ context, name }: Log<Tx>, error: unknown): void {
  if (isOutage(error)) return;
  context.warnings.once('QUORATE_STREAM', `the maintenance of stream ${name} has failed: ${reasonOf(error)}`);
}

/**
 * Whether the backend has a single SQL connection. In that case, the sweeper sets no timer. A timer could fire while
 * the application has a transaction open on that connection, and the sweep's requests would become part of that
 * transaction.
 */
const hasOneConnection = <Tx>({ backend }: Context<Tx>): boolean =>
  backend.transactions !== undefined &&
  backend.meters?.pool !== undefined &&
  (backend.meters.pool.connectionsMax ?? 1) === 1;

/**
 * Applies retention to each stream whose reminder is due. A coordinator runs its sweeper once it appends to or consumes
 * any stream. The sweeper then covers all streams, including those that the coordinator does not use.
 */
export class Sweeper<Tx> {
  readonly #context: Context<Tx>;
  #isStarted = false;
  #isSweeping = false;
  #timer: Disposable | undefined;
  #timerAt = Number.POSITIVE_INFINITY;

  constructor(context: Context<Tx>) {
    this.#context = context;
    context.shutdown.join({ drain: () => this.#timer?.[Symbol.dispose]() });
  }

  /**
   * Makes sure that sweeps are scheduled. The first call sweeps immediately, because the process may not run for long.
   * A later call sweeps only if the scheduled sweep is overdue.
   */
  start(): void {
    if (this.#isStarted && this.#context.env.clock.monotonic() < this.#timerAt + JITTER_MS) return this.expect(IDLE_MS);
    this.#isStarted = true;
    this.#timerAt = Number.POSITIVE_INFINITY;
    this.#sweep();
  }

  /** Schedules a sweep in `inMs`, or in an hour if that is sooner. An earlier scheduled sweep stays. */
  expect(inMs: number): void {
    const { env, shutdown } = this.#context;
    const at = env.clock.monotonic() + Math.min(inMs, IDLE_MS);
    if (at >= this.#timerAt || shutdown.phase !== 'open') return;
    this.#timer?.[Symbol.dispose]();
    this.#timerAt = at;
    if (hasOneConnection(this.#context)) return;
    const when = Instant.of(at + JITTER_MS * env.random.stream('engine sweeps').float());
    const onDue = (): void => {
      this.#timerAt = Number.POSITIVE_INFINITY;
      this.#sweep();
    };
    this.#timer = withoutAsyncContext(() => env.timers.inBackground?.(when, onDue) ?? env.timers.at(when, onDue));
  }

  #sweep(): void {
    const context = this.#context;
    if (this.#isSweeping) return this.expect(JITTER_MS);
    this.#isSweeping = true;
    const sweep = async (): Promise<void> => {
      const nextInMs = await this.#handleDue().catch((error: unknown) => (isOutage(error) ? MINUTE_MS : IDLE_MS));
      this.#isSweeping = false;
      // With an in-process backend, no other process stores reminders, so the hourly sweep is unnecessary.
      if (nextInMs < Infinity || context.backend.isInProcess !== true) this.expect(nextInMs);
    };
    void context.state(PendingWrites).track(withoutAsyncContext(sweep));
  }

  /** Handles all due reminders, and returns the milliseconds until the next one. */
  async #handleDue(): Promise<number> {
    const { env, shutdown } = this.#context;
    const store = streamStoreOf(this.#context);
    while (shutdown.phase === 'open') {
      const { nowMs, earliest } = await withTimeout(env, REQUEST_TIMEOUT_MS, 'listing streams', () =>
        store.reminders(),
      );
      const due = earliest.filter(({ atMs }) => atMs <= nowMs);
      if (due.length === 0) return (earliest[0]?.atMs ?? Infinity) - nowMs;
      // Handle up to 20 reminders from a random starting point, and then list the reminders again. That way, concurrent
      // sweeps rarely handle the same stream.
      const from = env.random.stream('engine sweeps').below(due.length);
      for (const reminder of due.slice(from, from + 20))
        if (shutdown.phase === 'open') await this.#handle(reminder, nowMs);
    }
    return Infinity;
  }

  /**
   * Maintains the stream of a due reminder. Its next reminder is stored before the due one is deleted, so that a crash
   * cannot leave the stream without a reminder.
   */
  async #handle({ stream, atMs }: StreamReminder, nowMs: number): Promise<void> {
    const log = new Log(this.#context, stream, { timeoutMs: REQUEST_TIMEOUT_MS });
    const nextAtMs = await maintain(log, false).then(
      (dueInMs) => reminderAt(Math.max(nowMs, log.nowMs), dueInMs),
      (error: unknown) => {
        warnOfMaintenance(log, error);
        return reminderAt(nowMs, isOutage(error) ? MINUTE_MS : IDLE_MS);
      },
    );
    if (nextAtMs < Infinity) await log.request((store) => store.remind(stream, nextAtMs));
    await log.request((store) => store.forget(stream, atMs));
  }
}
