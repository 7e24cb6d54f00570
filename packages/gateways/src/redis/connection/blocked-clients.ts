/** Clients that wait until there is something in a list or a sorted set, the one that has waited longest first. */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { Keyspace } from '../data/keyspace.ts';
import { Refusal, type Reply } from '../resp/reply.ts';

/** Takes what there is, from any of its keys or from one of these; undefined when there is nothing. */
export type Attempt = (among?: readonly string[]) => Promise<Reply> | undefined;

interface Waiter {
  readonly keys: readonly string[];
  readonly attempt: Attempt;
  end(reply: Reply | Promise<Reply>): void;
}

export class Waiters implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers' | 'tasks'>;
  readonly #keyspace: Keyspace;
  readonly #byKey: Map<string, Set<Waiter>> = new Map();
  readonly #listening: Disposable;
  #changed: Set<string> = new Set();

  constructor(env: Pick<Env, 'clock' | 'timers' | 'tasks'>, keyspace: Keyspace) {
    this.#env = env;
    this.#keyspace = keyspace;
    this.#listening = keyspace.onChange((key) => this.lookAt(key));
  }

  /** Those who wait for it try again. */
  lookAt(key: string): void {
    if (!this.#byKey.has(key)) return;
    // Not within the change.
    if (this.#changed.size === 0) this.#env.tasks.defer(() => this.serve());
    this.#changed.add(key);
  }

  [Symbol.dispose](): void {
    this.#listening[Symbol.dispose]();
  }

  get size(): number {
    return new Set([...this.#byKey.values()].flatMap((waiters) => [...waiters])).size;
  }

  /** What `attempt` has taken; `otherwise` after the time, of which 0 is without end, and when the wait is ended before. */
  wait(
    keys: readonly string[],
    attempt: Attempt,
    timeoutMs: number,
    otherwise: Reply,
  ): { readonly reply: Promise<Reply>; end(reply?: Reply | Refusal): void } {
    const { promise, resolve } = withResolvers();
    let timer: Disposable | undefined;
    const waiter: Waiter = {
      keys,
      attempt,
      end: (reply) => {
        timer?.[Symbol.dispose]();
        this.#forget(waiter);
        resolve(reply);
      },
    };
    for (const key of keys) {
      const waiters = this.#byKey.get(key) ?? new Set();
      this.#byKey.set(key, waiters);
      waiters.add(waiter);
    }
    const { clock, timers } = this.#env;
    if (timeoutMs > 0) timer = timers.at(Instant.add(clock.monotonic(), timeoutMs), () => waiter.end(otherwise));
    return { reply: promise, end: (reply = otherwise) => waiter.end(reply) };
  }

  /** After each command: else the next one of a pipeline would take what somebody waits for. */
  serve(): void {
    if (this.#changed.size > 0) this.#keyspace.atOneTime(() => this.#serveAll());
  }

  #serveAll(): void {
    // What one of them moves, another may wait for.
    while (this.#changed.size > 0) {
      const keys = this.#changed;
      this.#changed = new Set();
      for (const key of keys)
        for (const waiter of [...(this.#byKey.get(key) ?? [])]) {
          const taken = attempted(waiter, key);
          if (taken !== undefined) waiter.end(taken);
        }
    }
  }

  #forget(waiter: Waiter): void {
    for (const key of waiter.keys) {
      const waiters = this.#byKey.get(key);
      waiters?.delete(waiter);
      if (waiters?.size === 0) this.#byKey.delete(key);
    }
  }
}

/** What is of another type there now is no longer waited for. */
function attempted({ attempt }: Waiter, key: string): Reply | Promise<Reply> | undefined {
  try {
    return attempt([key]);
  } catch (error) {
    if (error instanceof Refusal) return undefined;
    throw error;
  }
}

function withResolvers(): { promise: Promise<Reply>; resolve: (reply: Reply | Promise<Reply>) => void } {
  let resolve: (reply: Reply | Promise<Reply>) => void = () => {};
  const promise = new Promise<Reply>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}
