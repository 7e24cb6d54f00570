import { Instant } from '@quorate/patterns/base';
import { CoreError } from '../../protocol/errors.ts';
import { TIMEOUT_MS } from '../api/store-options.ts';
import type { DataHost } from '../data-host.ts';
import { GONE } from '../records/records.ts';
import type { StoreHost } from '../store-host.ts';
import { type ObservedState, SESSION_AHEAD, type SessionGuard } from './observed-state.ts';
import type { AwaitedKey } from './waiting-writes.ts';

/** Whether all the wanted writes have arrived, either in one of the given states or as tombstones. */
export function hasReceived(
  { records }: DataHost,
  { context: wanted }: ObservedState,
  here: readonly ObservedState[],
): boolean {
  return here.reduce((all, { context }) => all.merge(context), records.gone.of(wanted.actors)).includes(wanted);
}

/**
 * Waits until the local state of a fully replicated key has everything that a session has seen. The missing writes are
 * usually in flight. Returns undefined if nothing is missing.
 */
export function catchUp(
  host: StoreHost,
  { namespace, key, record = key, timeoutMs = TIMEOUT_MS }: AwaitedKey,
  sight: SessionGuard,
  here: () => ObservedState,
): Promise<void> | undefined {
  const { records } = host;
  const isEnough = (): boolean => {
    const { store, context } = here();
    return sight.accepts({ store, context: context.merge(records.gone.of(sight.wanted.context.actors)) });
  };
  if (isEnough()) return undefined;
  return new Promise((resolve, reject) => {
    // A stopped node receives nothing, so fail now.
    host.expectOpen();
    const end = (): void => {
      for (const each of waiting) each[Symbol.dispose]();
    };
    const look = (): void => {
      if (!isEnough()) return;
      end();
      resolve();
    };
    const waiting = [
      records.onChange(namespace, (changed) => (changed === record ? look() : undefined)),
      records.onChange(GONE, () => look()),
      host.timers.at(Instant.add(host.monotonic(), timeoutMs), () => {
        end();
        reject(new CoreError('unavailable', `"${key}" cannot be read: ${SESSION_AHEAD}`, { retryable: true }));
      }),
    ];
  });
}
