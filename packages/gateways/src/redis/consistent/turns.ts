import { CoreError } from '@quorate/cluster/core';

/** Those who change the same key at this node do it one after the other, as they came: else all but one would have to begin again. */
export class Turns {
  readonly #last: Map<string, Promise<unknown>> = new Map();

  async take<T>(keys: readonly string[], work: () => Promise<T>): Promise<T> {
    const before = keys.map((key) => this.#last.get(key));
    const mine = Promise.allSettled(before).then((ends) => {
      // Each would wait as long again, and be carried out minutes after its client has given up.
      if (ends.some(isOutage))
        throw new CoreError('unavailable', 'the core does not answer: nothing was done, try again');
      return work();
    });
    for (const key of keys) this.#last.set(key, mine);
    try {
      return await mine;
    } finally {
      for (const key of keys) if (this.#last.get(key) === mine) this.#last.delete(key);
    }
  }
}

const isOutage = (end: PromiseSettledResult<unknown>): boolean =>
  end.status === 'rejected' &&
  end.reason instanceof CoreError &&
  ['timed-out', 'unavailable'].includes(end.reason.code);
