/**
 * Keeps `shared.admin` from storing plain text. It reads the codec's record for each value, because a tool may be
 * older.
 */
import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { CodecUse } from '../../runtime/values/codec-use.ts';
import { isTrivial } from '../../runtime/values/values.ts';
import type { Queue } from '../queue/queue.ts';
import type { Schedules } from '../schedule/schedules.ts';
import type { AdminWorkflow } from '../workflow/api/admin-workflow.ts';

/** For each method that stores values, a function that finds them in its arguments. */
type Writers<T> = { readonly [Name in keyof T]?: (...args: unknown[]) => readonly unknown[] };

const QUEUE: Writers<Queue> = {
  add: (data) => [data],
  addMany: (entries) => (Array.isArray(entries) ? entries.map((entry) => entry?.data) : []),
};
const WORKFLOW: Writers<AdminWorkflow> = {
  start: (_id, input) => [input],
  signal: (_id, _name, value, options) => [value, Object(options).startWith],
  request: (_id, _name, value) => [value],
};
const SCHEDULES: Writers<Schedules> = { put: (_id, definition) => [Object(definition).input] };

/** Lets a tool retry and move work whose values were stored in plain text. */
export function markAsTool<Tx>(context: Context<Tx>): void {
  context.state(CodecUse).isTool = true;
}

/** Implements `--unencoded`. It applies to the queues and workflows that `shared.admin` returns from now on. */
export function allowPlainText<Tx>(context: Context<Tx>): void {
  context.state(CodecUse).allowsPlainText = true;
}

export class PlainTextGuard {
  readonly #use: CodecUse;
  readonly #timeoutMs: number;
  readonly #isNeeded: boolean;

  constructor(context: Context<unknown>, timeoutMs: number) {
    this.#use = context.state(CodecUse);
    this.#timeoutMs = timeoutMs;
    this.#isNeeded = !context.values.hasCodec && !this.#use.allowsPlainText;
  }

  queue<Tx>(queue: Queue<unknown, unknown, Tx>): Queue<unknown, unknown, Tx> {
    return this.#isNeeded ? this.#withSchedules(this.#guard(queue, QUEUE)) : queue;
  }

  workflow<Tx>(workflow: AdminWorkflow<Tx>): AdminWorkflow<Tx> {
    return this.#isNeeded ? this.#withSchedules(this.#guard(workflow, WORKFLOW)) : workflow;
  }

  #withSchedules<T extends { readonly schedules: Schedules }>(owner: T): T {
    const get = (): Schedules => this.#guard(Reflect.get(Object.getPrototypeOf(owner), 'schedules', owner), SCHEDULES);
    return Object.defineProperty(owner, 'schedules', { get, configurable: true });
  }

  #guard<T extends object>(target: T, writers: Writers<T>): T {
    for (const [name, valuesIn] of Object.entries(writers as Required<Writers<Record<string, unknown>>>)) {
      const value = async (...args: unknown[]): Promise<unknown> => {
        if ((await this.#use.isRecorded(this.#timeoutMs)) && !valuesIn!(...args).every(isTrivial)) throw refusal();
        return Object.getPrototypeOf(target)[name].apply(target, args);
      };
      Object.defineProperty(target, name, { value, configurable: true, writable: true });
    }
    return target;
  }
}

function refusal(): EngineError {
  const message =
    'the application uses a codec, and this process would store the value in plain text: use a coordinator with that codec, or on the command line pass --unencoded';
  return new EngineError('refused', message, { reason: 'codec-required', retryable: false });
}
