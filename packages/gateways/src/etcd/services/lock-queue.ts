/**
 * The server-side wait queue of a lock or an election. Each entry is a key below the name, as defined by
 * `isWaitQueueKey`.
 */
import { type Core, exactLeaseId, isWaitQueueKey, type KeyValue } from '@quorate/cluster/core';
import { queuePosition } from '@quorate/patterns/leases';

export interface QueueEntry {
  readonly key: Uint8Array;
  /** The revision that created the key. The queue is ordered by it. */
  readonly token: number;
  /** The revision at which the waiting call last wrote the key. */
  readonly written: number;
}

interface QueueView {
  readonly entries: readonly KeyValue[];
  readonly revision: number;
}

/**
 * Maximum number of attempts to remove an abandoned entry. If it stays, it blocks the waiters behind it until its lease
 * expires.
 */
const LEAVE_TRIES = 12;

const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

export class LockQueue {
  readonly #core: Core;
  readonly #prefix: Buffer;
  readonly #end: Buffer;

  constructor(core: Core, name: Uint8Array) {
    this.#core = core;
    this.#prefix = Buffer.concat([name, Buffer.from('/')]);
    // `0` is the character after `/`, so the range covers every key with the prefix.
    this.#end = Buffer.concat([name, Buffer.from('0')]);
  }

  /** The range of all keys below the name. */
  get range(): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
    return { key: this.#prefix, rangeEnd: this.#end };
  }

  /** Reads the head of the queue, if there is one, including its value. */
  first(): Promise<QueueView> {
    return this.#read({ sortOrder: 'ascend' }, 1);
  }

  /**
   * Appends an entry for `lease`, or reuses its existing one. An existing entry is rewritten, so that the delayed
   * cleanup of a cancelled call cannot delete the entry that the client's next call is waiting with.
   */
  async enqueue(lease: number, value: Uint8Array): Promise<QueueEntry> {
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

  /**
   * Waits until the entry is first in the queue, and resolves to a revision at which it was. Resolves to undefined if
   * the entry is deleted or `signal` aborts.
   */
  async waitUntilFirst({ key, token }: QueueEntry, signal: AbortSignal): Promise<number | undefined> {
    while (!signal.aborted) {
      const { entries, revision } = await this.#read(
        { sortOrder: 'descend', maxCreateRevision: token, keysOnly: true },
        2,
      );
      const position = queuePosition(entries, token);
      if (position.kind !== 'waiting') return position.kind === 'admitted' ? revision : undefined;
      await this.#untilDeleted([key, ...position.ahead.map((entry) => entry.key)], revision, signal);
    }
    return undefined;
  }

  /**
   * Reads at least `count` entries, if that many exist. If unrelated keys below the name fill the first page, it reads
   * the whole range.
   */
  async #read(
    order: { sortOrder: 'ascend' | 'descend'; maxCreateRevision?: number; keysOnly?: boolean },
    count: number,
  ): Promise<QueueView> {
    const request = { kind: 'range', ...this.range, sortTarget: 'create', ...order } as const;
    for (const limit of [count, 0]) {
      const { kvs, more, revision } = await this.#core.range({ ...request, limit });
      const entries = kvs.filter((kv) => isWaitQueueKey(latin1(this.#prefix), latin1(kv.key), kv.lease));
      if (entries.length >= count || !more) return { entries, revision };
    }
    throw new Error('a range request without a limit returned an incomplete result');
  }

  /**
   * Resolves when one of `keys` is deleted after `revision`. It also resolves if a watch is cancelled or `signal`
   * aborts, so the caller must check again.
   */
  #untilDeleted(keys: readonly Uint8Array[], revision: number, signal: AbortSignal): Promise<void> {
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

  /** Removes the entry, unless another call has rewritten it since. */
  async leave({ key, written }: QueueEntry): Promise<void> {
    const compare = [{ key, target: 'mod', result: 'equal', operand: written } as const];
    for (let tries = 0; tries < LEAVE_TRIES; tries++) {
      try {
        await this.#core.write({ kind: 'txn', compare, success: [{ kind: 'delete-range', key }], failure: [] });
        return;
      } catch {
        // Retrying is safe even if the delete was applied, because it is conditional.
      }
    }
  }
}
