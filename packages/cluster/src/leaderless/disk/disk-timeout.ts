/** Timeouts for disk writes, because a volume can hang instead of failing. */
import type { Env } from '@quorate/env';
import { waitAtMost } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import { CoreError } from '../../protocol/errors.ts';
import type { DataHost } from '../data-host.ts';

/** The default timeout. It is longer than a merely busy disk takes. */
export const DISK_TIMEOUT_MS = 30_000;

/** The writes of one event-loop iteration share a timer. */
const latest = new WeakMap<Promise<void>, { readonly limitMs: number; readonly inTime: Promise<void> }>();

export function withDiskTimeout(
  host: Pick<DataHost, 'timers' | 'monotonic'>,
  written: Promise<void>,
  limitMs: number,
): Promise<void> {
  const known = latest.get(written);
  if (known?.limitMs === limitMs) return known.inTime;
  const inTime = new Promise<void>((resolve, reject) => {
    const timer = host.timers.at(Instant.add(host.monotonic(), limitMs), () => {
      const message = `the disk of this process has not responded within ${limitMs} ms: the write is kept in memory and will replicate`;
      reject(new CoreError('unavailable', message, { retryable: true, outcome: 'unknown' }));
    });
    written.then(resolve, reject).finally(() => timer[Symbol.dispose]());
  });
  latest.set(written, { limitMs, inTime });
  return inTime;
}

/** For a disk that is one replica among several. Resolves with false if the write fails or does not finish in time. */
export async function isDurableWithin(
  env: Pick<Env, 'clock' | 'timers'>,
  forMs: number,
  written: Promise<boolean>,
): Promise<boolean> {
  await waitAtMost(env, forMs, written);
  return Promise.race([written, false]);
}
