import { Instant } from '@quorate/patterns/base';
import type { EngineEnv } from '../async/time.ts';
import { Operation, type OperationCall } from './operation.ts';

type StallKind = 'job.stall' | 'saga.stall';

const OPERATIONS = { 'job.stall': new Operation('job.stall'), 'saga.stall': new Operation('saga.stall') };

export interface StallOptions<Kind extends StallKind> {
  readonly kind: Kind;
  readonly call: OperationCall<Kind>;
  readonly afterMs: number;
  /** Called when `afterMs` have passed. A function that it returns is called when the work ends. */
  onStall(): (() => void) | undefined;
}

/**
 * Reports work that is still running after `afterMs`, without interrupting it. From then until the result is disposed
 * of, the stall is an operation in progress, which metrics show as a gauge.
 */
export function watchForStall<Kind extends StallKind>(
  { clock, timers }: EngineEnv,
  { kind, call, afterMs, onStall }: StallOptions<Kind>,
): Disposable {
  const operation = OPERATIONS[kind] as Operation<Kind>;
  let onEnd: readonly ((() => void) | undefined)[] = [];
  const timer = timers.at(Instant.add(clock.monotonic(), afterMs), () => {
    onEnd = [onStall(), operation.isObserved ? operation.begin(call) : undefined];
  });
  return {
    [Symbol.dispose]() {
      timer[Symbol.dispose]();
      for (const end of onEnd) end?.();
    },
  };
}
