import { onAbort } from '@quorate/patterns/base';
import { LruMap } from '@quorate/patterns/resilience';
import type { Context } from '../../runtime/context.ts';
import type { Counter } from './counter.ts';
import { RateLimitState } from './state.ts';
import { type QueueRegistry, WaitQueue } from './wait-queue.ts';

const DENIED_KEYS_MAX = 1000;

/** Finds the wait queue of a counter. An idle queue is dropped, so that millions of keys need no memory. */
export class WaitQueues implements QueueRegistry {
  readonly #state: RateLimitState;
  /** The queues that have waiters, by the id of their counter. */
  readonly #active = new Map<string, WaitQueue>();
  /** Idle queues of keys that were denied recently, so that a flood on one key is denied without a request. */
  readonly #denied = new LruMap<WaitQueue>(DENIED_KEYS_MAX);

  constructor(context: Context<unknown>) {
    const { closing } = context.shutdown;
    this.#state = context.state(RateLimitState);
    onAbort(closing, {
      handleEvent: () => {
        for (const queue of this.#active.values()) queue.close(closing.reason);
      },
    });
  }

  /** @param idle A queue of this counter to reuse if none is active. */
  of(counter: Counter, idle?: WaitQueue): WaitQueue {
    const { id } = counter;
    return this.#active.get(id) ?? idle ?? this.#denied.get(id) ?? new WaitQueue(this.#state, counter, this);
  }

  activated(queue: WaitQueue): void {
    this.#active.set(queue.counter.id, queue);
  }

  emptied(queue: WaitQueue, hasDenials: boolean): void {
    const { id, hasKey } = queue.counter;
    this.#active.delete(id);
    if (hasKey && hasDenials) this.#denied.set(id, queue);
  }
}
