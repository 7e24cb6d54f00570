/** Numbers and trims a stream in the background. Producers do it too, because a stream may have no consumer. */
import { withoutAsyncContext } from '../../../runtime/process/async-context.ts';
import type { Log } from './log.ts';
import { PendingWrites } from './pending-writes.ts';
import { maintain, reminderAt, Sweeper, warnOfMaintenance } from './sweeper.ts';

/** The least time between two runs of the upkeep. */
const INTERVAL_MS = 10_000;
/** A reminder that is closer than this may be handled before an append has committed. */
const MARGIN_MS = 30_000;

export class Upkeep<Tx> {
  /** When a consumer should call `run` again, because a call came too early. */
  dueAt: number = Number.NEGATIVE_INFINITY;
  readonly #log: Log<Tx>;
  #notBefore = Number.NEGATIVE_INFINITY;
  /** The time of the latest reminder that this has stored, on the store's clock. */
  #remindedAtMs = Number.NEGATIVE_INFINITY;
  #opening: Promise<void> | undefined;

  constructor(log: Log<Tx>) {
    this.#log = log;
  }

  get #lacksReminder(): boolean {
    return this.#log.keepMs < Infinity && this.#remindedAtMs < this.#log.nowMs + MARGIN_MS;
  }

  /** Creates the stream, and makes sure that events which are appended now expire even if this process ends. */
  async beforeAppend(): Promise<void> {
    const log = this.#log;
    await log.open();
    if (this.#lacksReminder) await this.#remindIn(log.keepMs);
  }

  /** Does the same in the background for an append in a transaction, which must not wait for another connection. */
  afterAppendWithin(): void {
    const log = this.#log;
    if (log.isOpen && !this.#lacksReminder) return void this.run();
    const open = async (): Promise<void> => {
      await this.beforeAppend().catch((error: unknown) => warnOfMaintenance(log, error));
      this.#opening = undefined;
      await this.run();
    };
    this.#opening ??= log.context.state(PendingWrites).track(withoutAsyncContext(open));
  }

  /** A removed group leaves a reminder, and may have held events back. */
  afterRemoval(): void {
    this.#log.context.state(Sweeper<Tx>).expect(Number.POSITIVE_INFINITY);
    void this.run({ isInUse: false });
  }

  /** Resolves when nothing that was started earlier can create the stream. */
  async settled(): Promise<void> {
    await this.#opening;
  }

  /** Starts a run, unless one is in progress or has just ended. Returns a promise that never rejects if it does. */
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
    // An earlier reminder is enough, because the process that handles it stores the next.
    if (this.#remindedAtMs <= atMs && this.#remindedAtMs >= log.nowMs + MARGIN_MS) return;
    await log.request((store) => store.remind(log.name, atMs));
    this.#remindedAtMs = atMs;
    log.context.state(Sweeper<Tx>).expect(atMs - log.nowMs);
  }
}
