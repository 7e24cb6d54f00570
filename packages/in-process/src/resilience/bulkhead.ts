import { definedOnly } from '@quorate/patterns/base';
import { Bulkhead, type ResilienceEvent } from '@quorate/patterns/resilience';
import type { OnEvent } from '../platform/events.ts';
import { callable, checkOptions, count, countOrNone, type Rules, runtime, text } from '../platform/options.ts';
import { type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';
import { eventsOf, type Guard, guardOf } from './guard.ts';

/** Options of {@link bulkhead}. */
export interface BulkheadOptions extends RuntimeOptions {
  /** Name used in errors and events. Default `bulkhead`. */
  readonly name?: string | undefined;
  /** Maximum number of concurrent calls. Default 10. */
  readonly concurrentMax?: number | undefined;
  /** Maximum number of queued calls. Further calls are rejected. Default 1,000. */
  readonly waitersMax?: number | undefined;
  /** Listener for the events of this policy. None by default. */
  readonly onEvent?: OnEvent<ResilienceEvent> | undefined;
}

/** A bulkhead. Call it with the function to run. */
export interface BulkheadGuard extends Guard {
  /** The number of calls in flight. */
  readonly running: number;
  /** The number of queued calls. */
  readonly waiting: number;
}

const RULES: Rules<BulkheadOptions> = {
  env: runtime,
  name: text,
  concurrentMax: count,
  waitersMax: countOrNone,
  onEvent: callable,
};

/**
 * Creates a bulkhead, which limits the number of concurrent calls in this process. Calls over the limit are queued.
 * When the queue is full, they reject with a `ResilienceError` whose `code` is `bulkhead-full`.
 *
 * @example
 * const reports = bulkhead({ concurrentMax: 4 });
 * const pdf = await reports(() => renderReport(id));
 */
export function bulkhead(options: BulkheadOptions = {}): BulkheadGuard {
  checkOptions('bulkhead', options, RULES);
  const { name, concurrentMax = 10, waitersMax = 1_000, onEvent } = options;
  const policy = new Bulkhead({ concurrentMax, waitersMax, ...definedOnly({ name }), ...eventsOf(onEvent) });
  return Object.defineProperties(guardOf('bulkhead', runtimeOf(options), [policy]), {
    running: { get: () => policy.running },
    waiting: { get: () => policy.waiting },
  }) as BulkheadGuard;
}
