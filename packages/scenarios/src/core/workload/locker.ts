/** An actor that acquires a lock and makes writes guarded by its fencing token. */
import { type Client, CoreError, type Lock, put } from '@quorate/cluster/client';
import type { LeaseCheck } from '../checks/lease-check.ts';
import type { LockCheck } from '../checks/lock-check.ts';
import { markedValue } from '../oracle/marks.ts';
import type { ActorContext } from './actor-context.ts';
import type { Caller } from './caller.ts';

export const LOCK = 'lock';

export class Locker {
  readonly #context: ActorContext;
  readonly #client: Client;
  readonly #caller: Caller;
  readonly #leases: LeaseCheck;
  readonly #check: LockCheck;

  constructor(context: ActorContext, client: Client, caller: Caller, leases: LeaseCheck, check: LockCheck) {
    this.#context = context;
    this.#client = client;
    this.#caller = caller;
    this.#leases = leases;
    this.#check = check;
  }

  async run(): Promise<void> {
    const { random } = this.#context;
    while (!this.#context.isOver()) {
      try {
        const options = { ttlSeconds: 2, signal: this.#giveUpAfter(random.between(500, 6000)) };
        const lock = random.chance(0.2)
          ? await this.#client.tryLock(LOCK, options)
          : await this.#client.lock(LOCK, options);
        if (lock !== undefined) await this.#hold(lock);
      } catch (error) {
        if (!(error instanceof CoreError)) throw error;
      }
      await this.#context.sleep(random.exponential(100));
    }
  }

  #giveUpAfter(ms: number): AbortSignal {
    const controller = new AbortController();
    void this.#context.sleep(ms).then(() => controller.abort());
    return controller.signal;
  }

  async #hold(lock: Lock): Promise<void> {
    const { random, parts } = this.#context;
    this.#leases.granted(lock.lease);
    this.#check.acquired(this.#context.name, lock.token);
    for (let left = random.between(1, 3); left > 0 && !this.#context.isOver(); left--) {
      const mark = parts.operations.nextMark();
      this.#check.writes(mark, lock.token);
      const text = `put guarded=${markedValue(mark)} with token ${lock.token}`;
      const guarded = { if: [lock.guard], then: [put('guarded', markedValue(mark))] };
      await this.#caller.write({ kind: 'guarded-put', text, mark, touches: [] }, (timeoutMs) =>
        this.#client.txn(guarded, { timeoutMs }),
      );
      await this.#context.sleep(random.exponential(300));
    }
    // Sometimes abandon the lock, so that it is freed by lease expiry.
    if (random.chance(0.8)) await lock.release();
    else lock.lease.abandon('the workload abandons its lock');
  }
}
