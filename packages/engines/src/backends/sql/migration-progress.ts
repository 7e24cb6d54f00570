/** Names the current step of a migration: in a warning if it takes long, and in the error if it fails. */
import { after } from '@quorate/env/async';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Warnings } from '../../runtime/warnings.ts';

const FIRST_REPORT_MS = 1000;
const REPORT_INTERVAL_MS = 10_000;

export class MigrationProgress implements Disposable {
  readonly #env: EngineEnv;
  readonly #warnings: Warnings;
  readonly #product: string;
  #activity: string | undefined;
  #step = '';
  #timer: Disposable | undefined;

  constructor(env: EngineEnv, warnings: Warnings, product: string) {
    this.#env = env;
    this.#warnings = warnings;
    this.#product = product;
  }

  /** @param index The step's position among the `count` that were pending, from 0. */
  step(index: number, count: number, name: string = 'conversion of stored rows'): void {
    this.#step = ` at step ${index + 1} of ${count} (${name})`;
    this.begin(`is${this.#step}`);
  }

  /** Returns `error` with a message that names the migration. */
  failure(error: unknown): unknown {
    if (!(error instanceof EngineError)) return error;
    const { code, reason, retryable, outcome, cause } = error;
    const details = error.message.replace(`${this.#product}: `, '');
    const message = `${this.#product}: the migration has failed${this.#step}: ${details}`;
    return new EngineError(code, message, { reason, retryable, outcome, cause });
  }

  /** Repeating the current activity continues it. */
  begin(activity: string): void {
    if (activity === this.#activity) return;
    this.#activity = activity;
    this.#timer?.[Symbol.dispose]();
    const startedAt = this.#env.clock.monotonic();
    const report = (): void => {
      const seconds = Math.round((this.#env.clock.monotonic() - startedAt) / 1000);
      this.#warnings.emit('QUORATE_MIGRATION', `${this.#product}: the migration ${activity}, for ${seconds} s so far`);
      this.#timer = after(this.#env, REPORT_INTERVAL_MS, report);
    };
    this.#timer = after(this.#env, FIRST_REPORT_MS, report);
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }
}
