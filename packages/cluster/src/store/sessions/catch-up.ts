import { Instant } from '@quorate/patterns/base';
import { CoreError } from '../../protocol/errors.ts';
import { TIMEOUT_MS } from '../api/store-options.ts';
import type { DataHost } from '../data-host.ts';
import { GONE } from '../records/records.ts';
import type { StoreHost } from '../store-host.ts';
import { type ObservedState, SESSION_AHEAD, type SessionGuard } from './observed-state.ts';
import type { AwaitedKey } from './waiting-writes.ts';

/** Whether all those writes have come here, to one of these states or to a key that is dropped. */
export function hasReceived(
  { records }: DataHost,
  { context: wanted }: ObservedState,
  here: readonly ObservedState[],
): boolean {
  return here.reduce((all, { context }) => all.merge(context), records.gone.of(wanted.actors)).includes(wanted);
}

/** Of data that all processes have: resolves when what is `here` of a key is enough for a session. As a rule the rest is on its way. Undefined when it is enough already. */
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
    // Nothing comes any more.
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
