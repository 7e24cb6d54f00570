/**
 * Tells operators of the schedules that cannot start or keep skipping. Finding them in the store would take a read of
 * every schedule.
 */
import type { Context } from '../../runtime/context.ts';
import { ProcessDirectory, type ProcessTask } from '../../runtime/process-directory.ts';

const SCHEDULES_MAX = 1001;
/** A failing schedule is tried every minute. One that has not failed here again is repaired, or fails elsewhere. */
const FORGET_MS = 150_000;

export class FailingSchedules {
  readonly #context: Context<unknown>;
  readonly #queue: string;
  readonly #failures = new Map<string, { readonly error: string; readonly at: number }>();
  #listed: AbortController | undefined;

  constructor(context: Context<unknown>, queue: string) {
    this.#context = context;
    this.#queue = queue;
  }

  failed(id: string, error: string): void {
    if (this.#failures.has(id) || this.#failures.size < SCHEDULES_MAX)
      this.#failures.set(id, { error, at: this.#context.env.clock.monotonic() });
    if (this.#listed !== undefined) return;
    this.#listed = new AbortController();
    this.#context.state(ProcessDirectory).addTask(this.#listed.signal, () => this.#report());
  }

  resolved(id: string): void {
    if (!this.#failures.delete(id) || this.#failures.size > 0) return;
    this.#listed?.abort(null);
    this.#listed = undefined;
  }

  #report(): ProcessTask {
    const since = this.#context.env.clock.monotonic() - FORGET_MS;
    for (const [id, { at }] of this.#failures) if (at < since) this.resolved(id);
    const [first] = this.#failures;
    const failure = first && { count: this.#failures.size, example: first[0], error: first[1].error };
    return { kind: 'schedules', name: this.#queue, failure };
  }
}
