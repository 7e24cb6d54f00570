/**
 * Caches the pipeline that was built for the most recent options. A call such as `retry(work, { attemptsMax: 5 })`
 * passes equal options in a new object each time. With this cache it is as cheap as reusing a policy object.
 */
import { abortSignal, checkOptions, type Rules } from '../platform/options.ts';
import { type Runtime, type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';
import type { CallOptions } from './guard.ts';

type Settings = { readonly [name: string]: unknown };

export class PipelineCache<O extends RuntimeOptions & CallOptions, T> {
  readonly #functionName: string;
  readonly #rules: Rules<O>;
  readonly #make: (options: O, env: Runtime) => T;
  #settings: Settings | undefined;
  #count = 0;
  #made: T | undefined;

  constructor(functionName: string, rules: Rules<O>, make: (options: O, env: Runtime) => T) {
    this.#functionName = functionName;
    this.#rules = rules;
    this.#make = make;
  }

  /** Returns the pipeline for `options`. Throws a `TypeError` if they are invalid. */
  of(options: O): T {
    if (this.#made !== undefined && this.#isLast(options as object as Settings)) {
      if (options.signal !== undefined && abortSignal(options.signal) !== undefined)
        checkOptions(this.#functionName, options, this.#rules);
      return this.#made;
    }
    checkOptions(this.#functionName, options, this.#rules);
    const made = this.#make(options, runtimeOf(options));
    this.#keep(options as object as Settings, made);
    return made;
  }

  #isLast(options: Settings): boolean {
    if (typeof options !== 'object' || options === null) return false;
    let count = 0;
    for (const name in options) {
      if (name === 'signal') continue;
      if (options[name] !== this.#settings![name]) return false;
      count += 1;
    }
    return count === this.#count;
  }

  #keep(options: Settings, made: T): void {
    const { signal: _, ...settings } = options;
    // Do not cache callbacks or an `env`: they could keep large object graphs alive until the next call.
    if (Object.values(settings).some((value) => typeof value === 'object' || typeof value === 'function')) return;
    this.#settings = settings;
    this.#count = Object.keys(settings).length;
    this.#made = made;
  }
}
