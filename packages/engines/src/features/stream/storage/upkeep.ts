/** Numbers and trims a stream in the background. Producers do it too, because a stream may have no consumer. */
import { withoutAsyncContext } from '../../../runtime/process/async-context.ts';
import type { Log } from './log.ts';
import { PendingWrites } from './pending-writes.ts';
import { maintain, reminderAt, Sweeper, warnOfMaintenance } from './sweeper.ts';

/** The least time between two runs of the upkeep. */
const INTERVAL_MS = 10_000;
/**
 * The safety margin between an append and the stream's reminder, which is the stored time at which some process deletes
 * expired events. If the reminder is due within this margin, the append stores a new one. Otherwise a process could
 * handle the old reminder before the append has committed, and the new events would have no reminder.
 */
const MARGIN_MS = 30_000;

export class Upkeep<Tx> {
  /**
   * When a consumer should call `run()` next, on the monotonic clock. The first call is due immediately. After that the
   * value is `Infinity`, unless `run()` has failed, or was called too early and did nothing.
   */
  dueAt: number = Number.NEGATIVE_INFINITY;
  readonly #log: Log<Tx>;
  #notBefore = Number.NEGATIVE_INFINITY;
  /** The due time of the reminder that this object stored last, on the store's clock. */
  #remindedAtMs = Number.NEGATIVE_INFINITY;
  #opening: Promise<void> | undefined;

  constructor(log: Log<Tx>) {
    this.#log = log;
  }

  get #lacksReminder(): boolean {
    return this.#log.keepMs < Infinity && this.#remindedAtMs < this.#log.nowMs + MARGIN_MS;
  }

  /** Whether `beforeAppend` has nothing to do. */
  get isReady(): boolean {
    return this.#log.isOpen && !this.#lacksReminder;
  }

  /** Creates the stream if necessary, and stores a reminder so that the new events expire even if this process ends. */
  async beforeAppend(): Promise<void> {
    const log = this.#log;
    await log.open();
    if (this.#lacksReminder) await this.#remindIn(log.keepMs);
  }

  /**
   * Does the work of `beforeAppend` and `run` in the background, after an append in a transaction. The caller must not
   * wait for that work. Its transaction holds a connection, and waiting for a second connection could deadlock the
   * pool.
   */
  afterAppendWithin(): void {
    const log = this.#log;
    if (this.isReady) return void this.run();
    const open = async (): Promise<void> => {
      await this.beforeAppend().catch((error: unknown) => warnOfMaintenance(log, error));
      this.#opening = undefined;
      await this.run();
    };
    this.#opening ??= log.context.state(PendingWrites).track(withoutAsyncContext(open));
  }

  /**
   * Trims the events that were kept only for a removed group. Call it after removing a group or the stream. The removal
   * has stored a reminder, so this also schedules the `Sweeper`, which handles reminders.
   */
  afterRemoval(): void {
    this.#log.context.state(Sweeper<Tx>).expect(Number.POSITIVE_INFINITY);
    void this.run({ isInUse: false });
  }

  /** Waits for the background work of `afterAppendWithin`, which could create the stream again after a deletion. */
  async settled(): Promise<void> {
    await this.#opening;
  }

  /**
   * Starts a background run that assigns positions to pending events and deletes expired ones. Returns a promise for
   * its end, which never rejects. Starts nothing and returns undefined if a run is in progress, or the last one ended
   * less than `INTERVAL_MS` ago.
   */
  run({ isInUse = true }: { readonly isInUse?: boolean } = {}): Promise<void> | undefined {
    const { context } = this.#log;
    if (context.env.clock.monotonic() < this.#notBefore) {
      this.dueAt = Math.min(this.dueAt, this.#notBefore);
      return undefined;
    }
    this.#notBefore = this.dueAt = Number.POSITIVE_INFINITY;
    return context.state(PendingWrites).track(withoutAsyncContext(() => this.#run(isInUse)));
  }

  async #run(isInUse: boolean): Promise<void> {
    const log = this.#log;
    const { context } = log;
    let hasFailed = false;
    try {
      const dueInMs = await maintain(log, isInUse);
      if (dueInMs < Infinity) await this.#remindIn(dueInMs);
      context.state(Sweeper<Tx>).start();
    } catch (error) {
      hasFailed = true;
      warnOfMaintenance(log, error);
    }
    this.#notBefore = context.env.clock.monotonic() + INTERVAL_MS;
    this.dueAt = hasFailed ? this.#notBefore : Number.POSITIVE_INFINITY;
  }

  async #remindIn(ms: number): Promise<void> {
    const log = this.#log;
    const atMs = reminderAt(log.nowMs, ms);
    // A stored reminder that is due earlier is enough, because the process that handles it stores the next one.
    if (this.#remindedAtMs <= atMs && this.#remindedAtMs >= log.nowMs + MARGIN_MS) return;
    await log.request((store) => store.remind(log.name, atMs));
    this.#remindedAtMs = atMs;
    log.context.state(Sweeper<Tx>).expect(atMs - log.nowMs);
  }
}
