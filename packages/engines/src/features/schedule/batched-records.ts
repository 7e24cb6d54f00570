/**
 * Lets the concurrent requests of a worker share their statements, because thousands of schedules can be due together.
 */
import { Batcher } from '@quorate/env/async';
import type { RecordReplacement, RecordStore } from '../../ports/record-store.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';

const BATCH = { concurrentMax: 1, itemsMax: 200, sizeMax: 2 ** 20 };

export type Records = Pick<RecordStore, 'get' | 'put'>;

/** Returns undefined if the backend has no batches. Neither method of the result takes a fence or an expiry. */
export function batchedRecords({ env, backend, limiters }: Context<unknown>): Records | undefined {
  const { records } = backend;
  if (records.getEach === undefined || records.replaceEach === undefined) return undefined;
  const request = <T>(send: () => Promise<T>): Promise<T> =>
    withTimeout(env, REQUEST_TIMEOUT_MS, 'request for schedules', send);
  const reads = new Batcher({ ...BATCH, send: (keys: readonly string[]) => request(() => records.getEach!(keys)) });
  const writes = new Batcher({
    ...BATCH,
    send: (all: readonly RecordReplacement[]) => request(() => records.replaceEach!(all)),
  });
  return {
    get: (key) => reads.add(key),
    async put(key, value, ifRevision) {
      const isReplacement = value !== undefined && ifRevision !== 0n;
      const revision = isReplacement ? await writes.add({ key, value, ifRevision }, value.length) : undefined;
      if (revision !== undefined) return { stored: true, revision };
      return limiters.calls('queue').run(() => records.put(key, value, ifRevision));
    },
  };
}
