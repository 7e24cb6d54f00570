/** Lets concurrent reads and writes of records share their requests, because many schedules can be due together. */
import { Batcher, type BatcherOptions } from '@quorate/env/async';
import type { RecordReplacement, RecordStore } from '../../ports/record-store.ts';
import { isTransient, LARGE_BYTES } from '../errors/classify.ts';

/** Neither method takes an expiry, and `get` takes no fence. */
export type Records = Pick<RecordStore, 'get' | 'put'>;

type Send = <T>(request: () => Promise<T>) => Promise<T>;

export interface RecordBatching extends Pick<BatcherOptions<unknown, unknown>, 'concurrentMax' | 'defer'> {
  /** Surrounds the request of a batch. */
  readonly sendBatch?: Send;
  /** Surrounds a write that no batch has made. */
  readonly sendAlone?: Send;
}

const BATCH = { itemsMax: 200, sizeMax: 2 ** 20, isolates: (error: unknown) => !isTransient(error) };

const direct: Send = (request) => request();

/** Returns undefined if the backend has no batches. */
export function batchedRecords(records: RecordStore, batching: RecordBatching): Records | undefined {
  if (records.getEach === undefined || records.replaceEach === undefined) return undefined;
  const { sendBatch = direct, sendAlone = direct, ...pacing } = batching;
  const reads = new Batcher({
    ...BATCH,
    ...pacing,
    send: (keys: readonly string[]) =>
      sendBatch(async () => (keys.length === 1 ? [await records.get(keys[0]!)] : records.getEach!(keys))),
  });
  const writes = new Batcher({
    ...BATCH,
    ...pacing,
    send: (all: readonly RecordReplacement[]) => sendBatch(() => records.replaceEach!(all)),
  });
  return {
    get: (key) => reads.add(key),
    async put(key, value, ifRevision, under) {
      // The failure of a large write can mean that it is too large, which must not be confused with that of others.
      const joins = value !== undefined && ifRevision !== 0n && value.length < LARGE_BYTES;
      const revision = joins ? await writes.add({ key, value, ifRevision, under }, value.length) : undefined;
      if (revision !== undefined) return { stored: true, revision };
      return sendAlone(() => records.put(key, value, ifRevision, under));
    },
  };
}
