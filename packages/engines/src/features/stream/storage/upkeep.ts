/** Numbers and trims a stream in the background. Producers do it too, because a stream may have no consumer. */
import { reasonOf } from '@quorate/patterns/base';
import { PendingSet } from '../../../runtime/async/pending-set.ts';
import type { Context } from '../../../runtime/context.ts';
import { isOutage } from '../../../runtime/errors/classify.ts';
import { withoutAsyncContext } from '../../../runtime/process/async-context.ts';
import { deadLettersOf, Log } from './log.ts';
import { trimPage } from './retention.ts';

/** The least time between two runs. */
const INTERVAL_MS = 10_000;
/** Other processes move groups and change the retention, so a result is trusted for only this long. */
const IDLE_MAX_MS = 3_600_000;
/** Dead letters that have a `keepMs` are kept for days, so a few hours more do not matter. */
const DEAD_LETTERS_INTERVAL_MS = 6 * 3_600_000;

/** The requests of a coordinator's streams that `close()` waits for. */
export class PendingWrites {
  readonly #all = new PendingSet<Promise<unknown>>();

  constructor({ shutdown }: Context<unknown>) {
    shutdown.join({ flush: () => (this.#all.size === 0 ? undefined : this.#all.emptied()) });
  }

  track<T>(write: Promise<T>): Promise<T> {
    const end = (): unknown => this.#all.delete(write);
    this.#all.add(write);
    write.then(end, end);
    return write;
  }
}

export class Upkeep<Tx> {
  /** When an idle consumer should call `run` again. */
  dueAt: number = Number.NEGATIVE_INFINITY;
  readonly #log: Log<Tx>;
  #notBefore = Number.NEGATIVE_INFINITY;
  #deadLettersAt = Number.NEGATIVE_INFINITY;

  constructor(log: Log<Tx>) {
    this.#log = log;
  }

  /** Starts a run, unless one is in progress or has just ended. Returns a promise that never rejects if it does. */
  run(): Promise<void> | undefined {
    const { context } = this.#log;
    if (context.env.clock.monotonic() < this.#notBefore) {
      this.dueAt = Math.min(this.dueAt, this.#notBefore);
      return undefined;
    }
    this.#notBefore = this.dueAt = Number.POSITIVE_INFINITY;
    return context.state(PendingWrites).track(withoutAsyncContext(() => this.#run()));
  }

  async #run(): Promise<void> {
    const log = this.#log;
    const { env, shutdown, warnings } = log.context;
    let dueInMs = 0;
    try {
      await log.open();
      while (shutdown.phase === 'open' && (await log.sequence()));
      dueInMs = await trim(log);
      if (env.clock.monotonic() >= this.#deadLettersAt) await this.#trimDeadLetters();
    } catch (error) {
      if (!isOutage(error))
        warnings.once('QUORATE_STREAM', `the maintenance of stream ${log.name} has failed: ${reasonOf(error)}`);
    }
    const now = env.clock.monotonic();
    this.#notBefore = now + INTERVAL_MS;
    this.dueAt = now + Math.min(IDLE_MAX_MS, Math.max(INTERVAL_MS, dueInMs));
  }

  /** A stream of dead letters usually has no consumer, and may never get another event. */
  async #trimDeadLetters(): Promise<void> {
    const { context, name, settings } = this.#log;
    this.#deadLettersAt = context.env.clock.monotonic() + DEAD_LETTERS_INTERVAL_MS;
    for (const group of (await this.#log.load()).header.value.groups) {
      const dead = new Log(context, deadLettersOf(name, group.name), { timeoutMs: settings.timeoutMs });
      if (context.shutdown.phase === 'open' && (await dead.find()) !== undefined) await trim(dead);
    }
  }
}

/** Returns the milliseconds until there can be more to trim. */
async function trim<Tx>(log: Log<Tx>): Promise<number> {
  let dueInMs = 0;
  while (log.context.shutdown.phase === 'open' && dueInMs <= 0) dueInMs = await trimPage(log);
  return dueInMs;
}
