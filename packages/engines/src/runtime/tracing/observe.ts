import { fieldOf } from '@quorate/patterns/base';
import { EngineError, isInstance } from '../errors/engine-error.ts';
import { stateOf } from '../process/shared-state.ts';
import { channelOf, OPERATION_KINDS, type OperationCall, type OperationKind } from './operation.ts';

/** `refused` is not a fault: another process came first, or the caller cancelled. */
export type OperationOutcome = 'done' | 'refused' | 'failed';

/** Called when an operation starts. Returns a function that is called when it ends. */
export type Observer = (kind: OperationKind, call: OperationCall) => (outcome: OperationOutcome) => void;

const REFUSALS = ['rate-limited', 'in-progress', 'mismatch', 'closed'];
/** These operations run application code. If a call within that code is refused, the operation has failed. */
const OWN_REFUSALS: Partial<Record<OperationKind, readonly string[]>> = {
  once: ['in-progress', 'mismatch', 'closed'],
  'outbox.deliver': ['closed'],
  'queue.run': ['closed'],
  'queue.batch': ['closed'],
  'stream.consume': ['closed'],
  'cache.fill': ['closed'],
  'saga.step': ['closed'],
  'workflow.step': ['closed'],
};

function outcomeOf(kind: OperationKind, call: OperationCall): OperationOutcome {
  const { result } = call;
  // Node.js wraps the reason of a signal in an `AbortError`.
  const [name, cause] = [fieldOf(call.error, 'name'), fieldOf(call.error, 'cause')];
  const error = name === 'AbortError' && isInstance(EngineError, cause) ? cause : call.error;
  const takes = kind === 'lock.take' || kind === 'limit.take';
  if ('error' in call) {
    if ((call as Partial<OperationCall<'job.run' | 'queue.run'>>).isInterrupted === true) return 'refused';
    if (kind === 'job.run') return 'failed';
    if (isInstance(EngineError, error)) {
      // The caller's own `waitMaxMs` passed while another process held the lock.
      const hasGivenUp =
        takes && error.code === 'timed-out' && error.outcome === 'not-applied' && error.cause === undefined;
      const isRefusal = (OWN_REFUSALS[kind] ?? REFUSALS).includes(error.code);
      // The caller passed the signal of another lock.
      const wasAborted = takes && error.code === 'lease-lost';
      return hasGivenUp || wasAborted || isRefusal ? 'refused' : 'failed';
    }
    // The reason of an aborted signal, or the refusal of a saga step.
    return takes || (name === 'SagaRefusal' && (kind === 'saga.step' || kind === 'once')) ? 'refused' : 'failed';
  }
  if ((call as Partial<OperationCall<'once'>>).isPutOff === true) return 'refused';
  const isTaken = kind === 'lock.take' ? result !== undefined : (result as { taken?: boolean } | undefined)?.taken;
  return takes && isTaken === false ? 'refused' : 'done';
}

/** Observes the operations of all coordinators in this process, until it is disposed of. */
export function observe(observer: Observer): Disposable {
  const stops = OPERATION_KINDS.map((kind) => {
    const ends = new WeakMap<object, (outcome: OperationOutcome) => void>();
    const nothing = (): void => {};
    const handlers = {
      start: (call: OperationCall): void => void ends.set(call, observer(kind, call)),
      asyncEnd: (call: OperationCall): void => ends.get(call)?.(outcomeOf(kind, call)),
      end: nothing,
      asyncStart: nothing,
      error: nothing,
    };
    const channel = channelOf(kind);
    channel?.subscribe(handlers);
    return () => channel?.unsubscribe(handlers);
  });
  return {
    [Symbol.dispose]() {
      for (const stop of stops) stop();
    },
  };
}

class SharedObserver {
  users = 0;
  subscription: Disposable | undefined;
}

/** Like `observe`, but subscribes only once per `key`, until every caller has disposed of its result. */
export function observeOnce(key: object, observer: Observer): Disposable {
  const shared = stateOf(key, SharedObserver);
  shared.subscription ??= observe(observer);
  shared.users += 1;
  let isOver = false;
  return {
    [Symbol.dispose]() {
      if (isOver) return;
      isOver = true;
      shared.users -= 1;
      if (shared.users > 0) return;
      shared.subscription?.[Symbol.dispose]();
      shared.subscription = undefined;
    },
  };
}
