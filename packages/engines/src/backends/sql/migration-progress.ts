/** Reports the steps of a migration that take long, so that a process that waits in `prepare()` says why. */
import { after } from '@quorate/env/async';
import type { EngineEnv } from '../../runtime/async/time.ts';
import type { Warnings } from '../../runtime/warnings.ts';

const FIRST_REPORT_MS = 1000;
const REPORT_INTERVAL_MS = 10_000;

export class MigrationProgress implements Disposable {
  readonly #env: EngineEnv;
  readonly #warnings: Warnings;
  readonly #product: string;
  #activity: string | undefined;
  #timer: Disposable | undefined;

  constructor(env: EngineEnv, warnings: Warnings, product: string) {
    this.#env = env;
    this.#warnings = warnings;
    this.#product = product;
  }

  /** @param index The step's position among the `count` that were pending, from 0. */
  step(index: number, count: number, name: string = 'conversion of stored rows'): void {
    this.begin(`is at step ${index + 1} of ${count} (${name})`);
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
