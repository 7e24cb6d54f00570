import { Instant } from '@quorate/patterns/base';
import { CoreError } from '../protocol/errors.ts';
import type { DataHost } from './data-host.ts';
import type { RecordName } from './entry.ts';
import { BEHIND } from './seen.ts';
import { TIMEOUT_MS } from './store-options.ts';

export interface AwaitedKey extends RecordName {
  /** Where many keys share one: that of this key. */
  readonly record?: string;
  readonly timeoutMs: number | undefined;
}

/** Of data that all processes have: resolves when `isThere` after a change of the key, which is on its way as a rule. Undefined when it is so already. */
export function catchUp(
  host: DataHost,
  { namespace, key, record = key, timeoutMs = TIMEOUT_MS }: AwaitedKey,
  isThere: () => boolean,
): Promise<void> | undefined {
  if (isThere()) return undefined;
  return new Promise((resolve, reject) => {
    const listening = host.records.onChange(namespace, (changed) => {
      if (changed !== record || !isThere()) return;
      listening[Symbol.dispose]();
      timer[Symbol.dispose]();
      resolve();
    });
    const timer = host.timers.at(Instant.add(host.monotonic(), timeoutMs), () => {
      listening[Symbol.dispose]();
      reject(new CoreError('unavailable', `"${key}" cannot be read: ${BEHIND}`, { retryable: true }));
    });
  });
}
