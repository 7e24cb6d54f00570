import { fieldOf } from '@quorate/patterns/base';
import { EngineError, isInstance } from '../errors/engine-error.ts';
import { channelOf, OPERATION_KINDS, type OperationCall, type OperationKind } from './operation.ts';

/** `refused`: nothing is wrong; it was somebody else's turn, or the caller gave up. */
export type OperationOutcome = 'done' | 'refused' | 'failed';

/** Told of each operation that begins, and by what that gives, of its end. */
export type Observer = (kind: OperationKind, call: OperationCall) => (outcome: OperationOutcome) => void;

const REFUSALS = ['rate-limited', 'in-progress', 'mismatch', 'closed'];
/** These run code of the application: when that is refused something, its work is not done. */
const OWN_REFUSALS: Partial<Record<OperationKind, readonly string[]>> = {
  once: ['in-progress', 'mismatch', 'closed'],
  'outbox.deliver': ['closed'],
  'cache.fill': ['closed'],
  'saga.step': ['closed'],
};

function outcomeOf(kind: OperationKind, call: OperationCall): OperationOutcome {
  const { result } = call;
  // Node.js hands on the reason of a signal within an error of its own.
  const [name, cause] = [fieldOf(call.error, 'name'), fieldOf(call.error, 'cause')];
  const error = name === 'AbortError' && isInstance(EngineError, cause) ? cause : call.error;
  const takes = kind === 'lock.take' || kind === 'limit.take';
  if ('error' in call) {
    if (kind === 'job.run') return (call as OperationCall<'job.run'>).isInterrupted === true ? 'refused' : 'failed';
    if (isInstance(EngineError, error)) {
      // Who waited as long as he wanted to, while somebody else had it.
      const hasGivenUp =
        takes && error.code === 'timed-out' && error.outcome === 'not-applied' && error.cause === undefined;
      const isRefusal = (OWN_REFUSALS[kind] ?? REFUSALS).includes(error.code);
      // The signal of another hold.
      const wasAborted = takes && error.code === 'lease-lost';
      return hasGivenUp || wasAborted || isRefusal ? 'refused' : 'failed';
    }
    // The reason of a signal, or what a step was refused with.
    return takes || (name === 'SagaRefusal' && (kind === 'saga.step' || kind === 'once')) ? 'refused' : 'failed';
  }
  if ((call as Partial<OperationCall<'once'>>).isPutOff === true) return 'refused';
  const isTaken = kind === 'lock.take' ? result !== undefined : (result as { taken?: boolean } | undefined)?.taken;
  return takes && isTaken === false ? 'refused' : 'done';
}

/** Looks at all operations of all engines in this process until it is disposed. */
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

const begun = new WeakMap<object, { users: number; readonly watch: Disposable }>();

/** The same for something that may be asked for in several places of a program: it looks once for each `key`, until all who asked have disposed of it. */
export function observeOnce(key: object, observer: Observer): Disposable {
  const shared = begun.get(key) ?? { users: 0, watch: observe(observer) };
  begun.set(key, shared);
  shared.users += 1;
  let isOver = false;
  return {
    [Symbol.dispose]() {
      if (isOver) return;
      isOver = true;
      shared.users -= 1;
      if (shared.users > 0) return;
      begun.delete(key);
      shared.watch[Symbol.dispose]();
    },
  };
}
