/** The line of those who want a lock or an office, seen from a member of the cluster. What a place is, `isWaitQueueKey` says. */
import { type Core, exactLeaseId, isWaitQueueKey, type KeyValue } from '@quorate/cluster/core';

export interface Place {
  readonly key: Uint8Array;
  /** The revision that created the key: ascends along the line. */
  readonly token: number;
  /** Of the last write by whoever waits with it. */
  readonly written: number;
}

interface Seen {
  readonly places: readonly KeyValue[];
  readonly revision: number;
}

/** A place that somebody has given up is taken out again for as long as this many time-outs of the core: its lease may live long, and others wait behind it. */
const LEAVE_TRIES = 12;

const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

export class Places {
  readonly #core: Core;
  readonly #prefix: Buffer;
  readonly #end: Buffer;

  constructor(core: Core, name: Uint8Array) {
    this.#core = core;
    this.#prefix = Buffer.concat([name, Buffer.from('/')]);
    // The character behind the slash.
    this.#end = Buffer.concat([name, Buffer.from('0')]);
  }

  /** All keys below the name, for a watch. */
  get range(): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
    return { key: this.#prefix, rangeEnd: this.#end };
  }

  /** The place taken first, if there is one, with its value. */
  first(): Promise<Seen> {
    return this.#look({ sortOrder: 'ascend' }, 1);
  }

  /**
   * The place of `lease`, at the end of the line unless it has one. That one is written again: a call that was given up, and tells the line so only now, would
   * otherwise take away what the same client's next call waits with.
   */
  async take(lease: number, value: Uint8Array): Promise<Place> {
    const key = Buffer.concat([this.#prefix, Buffer.from(exactLeaseId(lease).toString(16))]);
    const put = { kind: 'put', key, value, lease } as const;
    const { revision, responses } = await this.#core.write({
      kind: 'txn',
      compare: [{ key, target: 'create', result: 'equal', operand: 0 }],
      success: [put],
      failure: [put, { kind: 'range', key, keysOnly: true }],
    });
    const kept = responses[1];
    const token = kept?.kind === 'range' ? kept.kvs[0]!.createRevision : revision;
    return { key, token, written: revision };
  }

  /** Resolves with a revision in which nobody is ahead of `place`; with undefined when the place is gone, or `signal` has aborted. */
  async turn({ key, token }: Place, signal: AbortSignal): Promise<number | undefined> {
    while (!signal.aborted) {
      const { places, revision } = await this.#look(
        { sortOrder: 'descend', maxCreateRevision: token, keysOnly: true },
        2,
      );
      if (places[0]?.createRevision !== token) return undefined;
      if (places[1] === undefined) return revision;
      await this.#untilOneGoes([key, places[1].key], revision, signal);
    }
    return undefined;
  }

  /** At least `count` places, unless there are fewer: usually nothing else lies below the name, and otherwise all is fetched. */
  async #look(
    order: { sortOrder: 'ascend' | 'descend'; maxCreateRevision?: number; keysOnly?: boolean },
    count: number,
  ): Promise<Seen> {
    const request = { kind: 'range', ...this.range, sortTarget: 'create', ...order } as const;
    for (const limit of [count, 0]) {
      const { kvs, more, revision } = await this.#core.range({ ...request, limit });
      const places = kvs.filter((kv) => isWaitQueueKey(latin1(this.#prefix), latin1(kv.key), kv.lease));
      if (places.length >= count || !more) return { places, revision };
    }
    throw new Error('a range without a limit has more');
  }

  /** Resolves when one of `keys` has been deleted after `revision`, and early when that cannot be followed: look again. */
  #untilOneGoes(keys: readonly Uint8Array[], revision: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        for (const handle of handles) handle[Symbol.dispose]();
        signal.removeEventListener('abort', done);
        resolve();
      };
      const handles = keys.map((key) =>
        this.#core.watch({ key, startRevision: revision + 1, withoutPuts: true }, ({ kind }) => {
          if (kind === 'events' || kind === 'canceled') done();
        }),
      );
      signal.addEventListener('abort', done);
      if (signal.aborted) done();
    });
  }

  /** Leaves the line, unless another call has taken the place over. */
  async leave({ key, written }: Place): Promise<void> {
    const compare = [{ key, target: 'mod', result: 'equal', operand: written } as const];
    for (let tries = 0; tries < LEAVE_TRIES; tries++) {
      try {
        await this.#core.write({ kind: 'txn', compare, success: [{ kind: 'delete-range', key }], failure: [] });
        return;
      } catch {
        // Harmless to repeat, also when it was done.
      }
    }
  }
}
