/**
 * Answers reads of a range of keys, and blocks while the range is as it was at the client's index.
 *
 * A write shows in the revision of its key, but a deletion leaves no trace. It is found by comparing the number of keys
 * with their number at the client's index. That number is remembered, because a compaction removes it from the history.
 */
import { toText } from '@quorate/cluster/client';
import { type Core, CoreError, type RangeResponse } from '@quorate/cluster/core';
import type { KeyRange } from '../../discovery/keys.ts';
import { ApiError, type Call, type Gateway } from '../exchange.ts';
import { parseReadOptions } from '../input/read-options.ts';
import type { Trigger, Waiters } from './waiters.ts';

export const LISTED_KEYS_MAX = 10_000;
/** A count is needed only from one response until the client's next request. */
const COUNTS_MAX = 10_000;
const REMEMBERED_KEY_MAX_BYTES = 2048;

export interface RangeResult {
  readonly found: RangeResponse;
  /** The value of `X-Consul-Index`. */
  readonly index: number;
}

const countKey = ({ key, rangeEnd }: KeyRange, index: number): string =>
  `${index}${rangeEnd === undefined ? '=' : '^'}${toText(key)}`;

export class RangeQueries {
  readonly #gateway: Gateway;
  readonly #waiters: Waiters;
  /** By range and index, the oldest first. */
  readonly #counts = new Map<string, number>();

  constructor(gateway: Gateway, waiters: Waiters) {
    this.#gateway = gateway;
    this.#waiters = waiters;
  }

  async read({ core, request }: Call, range: KeyRange): Promise<RangeResult> {
    const { index, waitMs, isStale } = parseReadOptions(request.query);
    const read = async (serializable: boolean): Promise<RangeResponse> => {
      const found = await core.range({ kind: 'range', ...range, limit: LISTED_KEYS_MAX }, { serializable });
      if (found.more) throw new ApiError(413, `more than ${LISTED_KEYS_MAX} keys have this prefix: use a longer one`);
      return found;
    };
    // A node that has just restarted would report existing keys as missing.
    const first = await read(isStale && this.#gateway.registry.isLoaded && index <= core.status.revision);
    // An index that the cluster has not reached stems from before a restore.
    const seen = Math.min(index, first.revision);
    const isWritten = ({ kvs }: RangeResponse): boolean => kvs.some(({ modRevision }) => modRevision > seen);
    if (index === 0 || isWritten(first)) return this.#result(range, first);
    if ((await this.#countAt(core, range, seen, first)) !== first.count) return this.#result(range, first);
    const trigger: Trigger = (wake) =>
      core.watch({ ...range, startRevision: first.revision + 1 }, ({ kind }) => {
        if (kind === 'events' || kind === 'canceled') wake();
      });
    await this.#waiters.wait(request, waitMs, trigger);
    // Even without a change, the first revision may have been compacted by now.
    const last = await read(true);
    return this.#result(range, last, isWritten(last) || last.count !== first.count ? undefined : seen);
  }

  /** No key in `found` is newer than `index`. Resolves with undefined if the number is no longer known. */
  async #countAt(core: Core, range: KeyRange, index: number, found: RangeResponse): Promise<number | undefined> {
    if (index === found.revision || (range.rangeEnd === undefined && found.count === 1)) return found.count;
    const remembered = this.#counts.get(countKey(range, index));
    if (remembered !== undefined) return remembered;
    try {
      const past = await core.range(
        { kind: 'range', ...range, revision: index, countOnly: true },
        { serializable: true },
      );
      return past.count;
    } catch (error) {
      if (error instanceof CoreError && error.code === 'compacted') return undefined;
      throw error;
    }
  }

  #result(range: KeyRange, found: RangeResponse, unchangedSince?: number): RangeResult {
    // The index of an existing key is its own revision, which clients pass to `?cas`.
    if (range.rangeEnd === undefined && found.count === 1) return { found, index: found.kvs[0]!.modRevision };
    const index = unchangedSince ?? found.revision;
    const key = countKey(range, index);
    this.#counts.delete(key);
    if (range.key.length <= REMEMBERED_KEY_MAX_BYTES) this.#counts.set(key, found.count);
    if (this.#counts.size > COUNTS_MAX) this.#counts.delete(this.#counts.keys().next().value!);
    return { found, index };
  }
}
