import { offAbort, onAbort } from '@quorate/patterns/base';
import { orAborted } from '../../runtime/async/or-aborted.ts';
import { settle } from '../../runtime/async/settled.ts';
import { sleep } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError, invalid } from '../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { NAME_MAX_BYTES } from '../../runtime/validation/arguments.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { recordName } from '../once/claims.ts';
import { once } from '../once/once.ts';
import type { CallTools } from './steps.ts';

/** Longer than the claim of a process that has vanished lasts on any engine. */
const FORMER_MS = 60_000;
const LOOK_MS = 1000;
const HINDRANCES: ReadonlySet<string> = new Set(['in-progress', 'unavailable', 'timed-out']);

/** Where transactions are `serializable`, PostgreSQL undoes some of those that write their answers together. */
const isConflict = ({ outcome, cause }: EngineError): boolean =>
  outcome === 'not-applied' && Object(cause).code === '40001';

const encoder = new TextEncoder();

const onceKeyOf = (key: string): string =>
  encoder.encode(key).length > NAME_MAX_BYTES ? `saga/${fingerprintOf([key])}` : key;

/** Where the answer of a step's `once` is kept. */
export const onceRecordOf = (key: string): string => recordName(onceKeyOf(key));

/** What the steps of one saga let its runner know. */
export interface StepNotes {
  /** Of the calls that have used `once`. */
  readonly keys: Set<string>;
  /** What the last call that failed has thrown. */
  error?: unknown;
}

/** An answer whose time is up is that of a saga which had this id before, and is forgotten. */
async function onceAnew<Tx, T>(context: Context<Tx>, key: string, fn: (tx: Tx) => Promise<T>): Promise<T> {
  let isDone = false;
  const work = (tx: Tx): Promise<T> => {
    isDone = true;
    return fn(tx);
  };
  const answer = await once(context, onceKeyOf(key), work, {});
  if (isDone || context.backend.records.removeIfOver === undefined) return answer;
  try {
    await withTimeouts(context.env, context.backend.records).removeIfOver?.(onceRecordOf(key));
  } catch (error) {
    // Older tables keep everything, and so does who may not delete.
    if (error instanceof EngineError && !error.retryable) return answer;
    throw error;
  }
  // Also when somebody else has removed it just now.
  return once(context, onceKeyOf(key), fn, {});
}

/** Hundreds of steps may go on together, as when a service is back, and the renewal of their lease would wait behind all their transactions. */
async function inTurn<Tx, T>({ limiters }: Context<Tx>, signal: AbortSignal, call: () => Promise<T>): Promise<T> {
  const pace = limiters.pool('step transaction');
  if (pace === undefined) return call();
  let [hasBegun, hasLeft] = [false, false];
  const begin = async (): Promise<T> => {
    if (hasLeft) throw signal.reason;
    hasBegun = true;
    return call();
  };
  // The pace would hand a time-out to all who wait, also one of the step's own work.
  const turn = pace.run(() => settle(begin()));
  const end = await orAborted(turn, signal).catch((reason: unknown) => {
    hasLeft = !hasBegun;
    return hasLeft ? Promise.reject(reason) : turn;
  });
  if (end.status === 'rejected') throw end.reason;
  return end.value;
}

/** The claim of who had the saga before may outlast his lease, and other sagas may have all connections. Neither is a failure of the step, or to use up its attempts. */
async function afterFormer<Tx, T>(
  context: Context<Tx>,
  key: string,
  fn: (tx: Tx) => Promise<T>,
  signal: AbortSignal,
  hasStepEnded: () => boolean,
): Promise<T> {
  let hasBegun = false;
  const work = (tx: Tx): Promise<T> => {
    hasBegun = true;
    return fn(tx);
  };
  for (const since = context.env.clock.monotonic(); ; ) {
    try {
      return await inTurn(context, signal, () => onceAnew(context, key, work));
    } catch (error) {
      const isHindered = error instanceof EngineError && (hasBegun ? isConflict(error) : HINDRANCES.has(error.code));
      if (!isHindered || context.env.clock.monotonic() - since >= FORMER_MS) throw error;
      await sleep(context.env, LOOK_MS, signal);
      // What a former holder is still doing is waited for all the same: it may have to be undone.
      if (hasStepEnded() && (error as EngineError).code !== 'in-progress') throw error;
    }
  }
}

/**
 * For one call of a step. All its `once` have one key. Numbering them would do the work twice for a step that repeats itself, so one that comes after another is
 * refused if it is other code, and warned of if it is the same: a repetition cannot be told from a loop over several things.
 */
export function stepTools<Tx>(
  context: Context<Tx>,
  held: LockHandle<Tx>,
  key: string,
  notes: StepNotes,
): CallTools<Tx> {
  /** Under way, or done. */
  let first: unknown;
  let hasEnded = false;
  const begun: Promise<unknown>[] = [];
  // The lease is that of all sagas of this instance, and may last for days: what listens to a call goes with it.
  const own = new AbortController();
  const abort = { handleEvent: () => own.abort(held.signal.reason) };
  if (held.signal.aborted) abort.handleEvent();
  else onAbort(held.signal, abort);
  return {
    signal: own.signal,
    begin: (work) =>
      context.runCallback(async () => {
        held.checkExpiry();
        held.signal.throwIfAborted();
        return work();
      }),
    mayHaveWritten: () => first !== undefined,
    end() {
      hasEnded = true;
      return Promise.allSettled(begun).finally(() => offAbort(held.signal, abort));
    },
    failed(error) {
      notes.error = error;
    },
    async once<T>(fn: (tx: Tx) => T | Promise<T>): Promise<T> {
      if (hasEnded)
        throw invalid(`${key} called once() after the step had ended, so it did not run: await it inside the step`);
      const isFirst = first === undefined;
      if (isFirst) first = fn;
      else {
        const message = `${key} called once() a second time, so it did not run: use one call, or split the step`;
        // What the first has written is to be undone.
        if (String(fn) !== String(first)) throw new EngineError('invalid-argument', message, { outcome: 'unknown' });
        globalThis.process?.emitWarning?.(message, { code: 'QUORATE_SAGA' });
      }
      notes.keys.add(key);
      const guarded = async (tx: Tx): Promise<T> => {
        if (context.backend.joined !== undefined) await held.guard(tx);
        else if (held.hasEnded) throw new EngineError('lease-lost', `${key} was handed over to another instance`);
        return fn(tx);
      };
      try {
        const doing = isFirst
          ? afterFormer(context, key, guarded, own.signal, () => hasEnded)
          : onceAnew(context, key, guarded);
        begun.push(doing);
        return await doing;
      } catch (error) {
        if (isFirst) first = undefined;
        throw error;
      }
    },
  };
}
