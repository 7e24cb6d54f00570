/** Drives the catalogue's `LeaseSemaphore` over one lock per permit. */
import { after } from '@quorate/env/async';
import { offAbort, onAbort } from '@quorate/patterns/base';
import { LeaseSemaphore, type LeaseSemaphoreEffect, type LeaseSemaphoreInput } from '@quorate/patterns/leases';
import type { EngineEnv } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { outsideAll } from '../../runtime/process/lock-scopes.ts';
import type { Lock } from '../lock/lock.ts';
import type { LockHandle } from '../lock/lock-handle.ts';

interface Caller<Tx> {
  resolve(held: LockHandle<Tx> | undefined): void;
  reject(error: unknown): void;
}

export interface PermitRequest {
  readonly first: number;
  readonly waits: boolean;
  readonly signal: AbortSignal | undefined;
}

/** How long after the last failed request the failed permits are tried again. */
const RETRY_MS = 2500;

/** The semaphores that have waiting callers, by key. */
class Wanted {
  readonly all = new Map<string, unknown>();
}

/**
 * Acquires a permit. All callers with the same `key` share one queue, even through different `Semaphore` objects.
 * Otherwise each would request every permit.
 */
export async function acquirePermit<Tx>(
  context: Context<Tx>,
  key: string,
  locks: readonly Lock<Tx>[],
  request: PermitRequest,
): Promise<LockHandle<Tx> | undefined> {
  const { all } = context.state(Wanted);
  const permits = (all.get(key) as Permits<Tx> | undefined) ?? new Permits(context.env, locks);
  all.set(key, permits);
  permits.callers += 1;
  try {
    return await permits.acquire(request);
  } finally {
    permits.callers -= 1;
    if (permits.callers === 0) {
      all.delete(key);
      permits.again?.[Symbol.dispose]();
    }
  }
}

class Permits<Tx> {
  callers = 0;
  again: Disposable | undefined;
  readonly #env: EngineEnv;
  readonly #locks: readonly Lock<Tx>[];
  readonly #kernel: LeaseSemaphore<Caller<Tx>>;
  /** Cancels the requests in flight, by id. */
  readonly #withdrawals = new Map<number, AbortController>();

  constructor(env: EngineEnv, locks: readonly Lock<Tx>[]) {
    this.#env = env;
    this.#locks = locks;
    this.#kernel = new LeaseSemaphore({ size: locks.length });
  }

  /** Resolves with undefined if all permits are held and `waits` is false. */
  async acquire({ first, waits, signal }: PermitRequest): Promise<LockHandle<Tx> | undefined> {
    signal?.throwIfAborted();
    const abort = { handleEvent: (): void => {} };
    try {
      return await new Promise((resolve, reject) => {
        const caller = { resolve, reject };
        abort.handleEvent = () => {
          this.#step({ kind: 'leave', caller });
          reject(signal?.reason);
        };
        onAbort(signal, abort);
        this.#step({ kind: 'want', caller, first, waits });
      });
    } finally {
      offAbort(signal, abort);
    }
  }

  /** Steps the kernel. `held` and `error` carry the result of the request that `input` reports. */
  #step(input: LeaseSemaphoreInput<Caller<Tx>>, held?: LockHandle<Tx>, error?: unknown): void {
    const out: LeaseSemaphoreEffect<Caller<Tx>>[] = [];
    this.#kernel.step(input, out);
    for (const effect of out) this.#carryOut(effect, held, error);
  }

  #carryOut(effect: LeaseSemaphoreEffect<Caller<Tx>>, held: LockHandle<Tx> | undefined, error: unknown): void {
    switch (effect.kind) {
      case 'ask':
        return this.#ask(effect.id, this.#locks[effect.permit]!, effect.waits ? 'acquire' : 'tryAcquire');
      case 'withdraw':
        return this.#withdrawals.get(effect.id)?.abort();
      case 'admit':
        return effect.caller.resolve(held);
      case 'release':
        return void held?.[Symbol.asyncDispose]();
      case 'turn-away':
        return effect.caller.resolve(undefined);
      case 'fail':
        return effect.caller.reject(error);
    }
  }

  #planAgain(): void {
    this.again?.[Symbol.dispose]();
    this.again = after(this.#env, RETRY_MS, () => this.#step({ kind: 'again' }));
  }

  #ask(id: number, lock: Lock<Tx>, how: 'acquire' | 'tryAcquire'): void {
    const cancellation = new AbortController();
    this.#withdrawals.set(id, cancellation);
    const responded = (kind: 'granted' | 'refused' | 'failed', held?: LockHandle<Tx>, error?: unknown): void => {
      this.#withdrawals.delete(id);
      if (kind === 'failed' && how === 'acquire' && !cancellation.signal.aborted) this.#planAgain();
      this.#step({ kind, id }, held, error);
    };
    // The request serves all waiters, so it must not count as nested in a permit that the triggering code holds.
    outsideAll<Promise<LockHandle<Tx> | undefined>>(() => lock[how]({ signal: cancellation.signal })).then(
      (held) => responded(held === undefined ? 'refused' : 'granted', held),
      (error: unknown) => responded('failed', undefined, error),
    );
  }
}
