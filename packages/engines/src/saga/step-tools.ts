import { NAME_MAX_BYTES } from '../arguments.ts';
import { EngineError } from '../engine-error.ts';
import type { Held } from '../lock/held.ts';
import type { Place } from '../lock/lock.ts';
import { fingerprintOf } from '../once/fingerprint.ts';
import { once } from '../once/once.ts';
import type { CallTools } from './steps.ts';

const encoder = new TextEncoder();

/**
 * For one call of a step. All its `once` have one key. Numbering them would do the work twice for a step that repeats itself, so one that comes after another is
 * refused if it is other code, and warned of if it is the same: a repetition cannot be told from a loop over several things.
 */
export function stepTools<Tx>(place: Place<Tx>, held: Held<Tx>, key: string): CallTools<Tx> {
  const onceKey = encoder.encode(key).length > NAME_MAX_BYTES ? `saga/${fingerprintOf([key])}` : key;
  /** Under way, or done. */
  let first: unknown;
  return {
    signal: held.signal,
    mayHaveWritten: () => first !== undefined,
    async once<T>(fn: (tx: Tx) => T | Promise<T>): Promise<T> {
      const isFirst = first === undefined;
      if (isFirst) first = fn;
      else {
        const message = `${key} calls once a second time, which does nothing: put all into one, or into several steps`;
        // What the first has written is to be undone.
        if (String(fn) !== String(first)) throw new EngineError('invalid-argument', message, { outcome: 'unknown' });
        globalThis.process?.emitWarning?.(message, { code: 'QUORATE_SAGA' });
      }
      const guarded = async (tx: Tx): Promise<T> => {
        if (place.engine.joined !== undefined) await held.guard(tx);
        return fn(tx);
      };
      try {
        return await once(place, onceKey, guarded, {});
      } catch (error) {
        if (isFirst) first = undefined;
        throw error;
      }
    },
  };
}
