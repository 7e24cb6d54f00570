import { sleepUnlessAborted } from '@quorate/env/async';
import { binaryFromBytes } from '@quorate/patterns/base';
import { Backoff } from '@quorate/patterns/resilience';
import { type KvCheck, KvError, type KvStore, type KvStoredEntry } from '../store.ts';
import type { KvEnv } from '../time.ts';
import { pointScan } from './spans.ts';

const RETRY_DELAY = { baseMs: 50, capMs: 2000 };

/**
 * Yields the entries of `keys` from one consistent state: first the current ones, then after every change. A slow
 * consumer skips intermediate states. It retries transient errors, and ends when `signal` aborts.
 */
export async function* watchStore(
  store: KvStore,
  env: KvEnv,
  keys: readonly Uint8Array[],
  signal: AbortSignal,
): AsyncGenerator<readonly (KvStoredEntry | undefined)[], void> {
  const scans = keys.map((key) => pointScan(binaryFromBytes(key)));
  const random = env.random.stream('kv-watch');
  let known: KvCheck[] | undefined;
  let failures = 0;
  while (!signal.aborted) {
    try {
      if (known !== undefined && failures === 0) await store.waitForChange(known, { signal });
      const entries = (await store.read(scans, { signal })).map((page) => page[0]);
      failures = 0;
      if (signal.aborted || known?.every(({ versionstamp }, at) => versionstamp === entries[at]?.versionstamp))
        continue;
      known = keys.map((key, at) => ({ key, versionstamp: entries[at]?.versionstamp }));
      yield entries;
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof KvError && error.retryable)) throw error;
      failures += 1;
      await sleepUnlessAborted(
        env,
        new Backoff(RETRY_DELAY).delayMs(failures, 0, () => random.float()),
        signal,
      );
    }
  }
}
