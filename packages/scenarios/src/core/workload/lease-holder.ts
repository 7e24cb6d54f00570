/** An actor that acquires leases, attaches keys, and then revokes the leases or lets them expire. */
import { type Client, CoreError, type Lease } from '@quorate/cluster/client';
import type { LeaseCheck } from '../checks/lease-check.ts';
import { valueOf } from '../oracle/large-values.ts';
import type { ActorContext } from './actor-context.ts';
import type { Caller } from './caller.ts';

export class LeaseHolder {
  readonly #context: ActorContext;
  readonly #client: Client;
  readonly #caller: Caller;
  readonly #check: LeaseCheck;

  constructor(context: ActorContext, client: Client, caller: Caller, check: LeaseCheck) {
    this.#context = context;
    this.#client = client;
    this.#caller = caller;
    this.#check = check;
  }

  async run(): Promise<void> {
    const { random } = this.#context;
    while (!this.#context.isOver()) {
      try {
        const lease = await this.#client.lease(random.between(2, 4), { timeoutMs: this.#context.timeoutMs() });
        this.#check.granted(lease);
        await this.#hold(lease);
      } catch (error) {
        if (!(error instanceof CoreError)) throw error;
        await this.#context.sleep(100);
      }
    }
  }

  async #hold(lease: Lease): Promise<void> {
    const { random, parts } = this.#context;
    for (let left = random.between(1, 3); left > 0 && lease.alive && !this.#context.isOver(); left--) {
      const mark = parts.operations.nextMark();
      const key = `lease-${random.below(4)}`;
      const wanted = parts.values.next(mark);
      const text = `put ${key}=${wanted} with lease ${lease.id}`;
      await this.#caller.write({ kind: 'put-with-lease', text, mark, touches: [] }, (timeoutMs) =>
        this.#client.put(key, valueOf(wanted), { lease, timeoutMs }),
      );
      await this.#context.sleep(random.exponential(1500));
    }
    if (random.chance(0.4)) await lease.revoke();
    else {
      lease.abandon('the workload lets it expire');
      if (random.chance(0.5)) await this.#context.sleep(1000);
    }
  }
}
