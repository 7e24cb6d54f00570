import type { ActorRowKey } from '@quorate/engines';
import { atEndOfTurn } from '@quorate/env/async';
import type { Scope } from '../runtime/scope.ts';

interface Read extends ActorRowKey {
  readonly resolve: (value: string | undefined) => void;
  readonly reject: (error: unknown) => void;
}

const IN_FLIGHT_MAX = 2;
const BATCH_MAX = 250;

/** Reads rows in batches. Its queue is bounded by the number of activations, each of which reads one row at a time. */
export class Loader {
  readonly #scope: Scope;
  readonly #queue: Read[] = [];
  readonly #flushSoon: () => void;
  #inFlight = 0;

  constructor(scope: Scope) {
    this.#scope = scope;
    this.#flushSoon = atEndOfTurn(scope.env, () => {
      while (this.#inFlight < IN_FLIGHT_MAX && this.#queue.length > 0)
        void this.#send(this.#queue.splice(0, BATCH_MAX));
    });
  }

  load(shard: number, key: string): Promise<string | undefined> {
    return new Promise((resolve, reject) => {
      this.#queue.push({ shard, key, resolve, reject });
      this.#flushSoon();
    });
  }

  async #send(batch: readonly Read[]): Promise<void> {
    const { store, settings, request, stopped } = this.#scope;
    const rows = batch.map(({ shard, key }) => ({ shard, key }));
    this.#inFlight += 1;
    try {
      stopped.throwIfAborted();
      const values = await request('loading actors', () => store.load(settings.group, rows));
      for (const [index, { resolve }] of batch.entries()) resolve(values[index]);
    } catch (error) {
      for (const { reject } of batch) reject(error);
    }
    this.#inFlight -= 1;
    this.#flushSoon();
  }
}
