/** The middleware may be mounted for a whole application, and again for a part of it. */
import type { IdempotencyOptions } from './options.ts';

/** The options that only the first layer to claim a key can apply. */
const CLAIM_OPTIONS = ['ttlMs', 'keepMs', 'answerMaxBytes', 'keepsAll', 'transaction', 'rerunAfterCrash'] as const;

/** One instance of the middleware, and the name under which it claims a request. */
export interface Layer {
  readonly shared: object;
  readonly name: string;
  readonly hasSender: boolean;
  readonly options: IdempotencyOptions;
}

export const claimsSameKey = (outer: Layer, inner: Layer): boolean =>
  outer.shared === inner.shared && outer.name === inner.name;

/** Returns a warning if `outer` defeats an option of `inner`. */
export function conflictBetween(outer: Layer, inner: Layer): string | undefined {
  const { options } = inner;
  const advice = 'exclude this route from the outer middleware';
  if (claimsSameKey(outer, inner)) {
    const ignored = CLAIM_OPTIONS.filter(
      (name) => options[name] !== undefined && options[name] !== (outer.options[name] ?? false),
    );
    if (ignored.length === 0) return undefined;
    return `${ignored.join(', ')}: ignored, because another idempotency middleware runs first: ${advice}`;
  }
  if (!inner.hasSender || outer.hasSender) return undefined;
  return `an idempotency middleware that shares keys among all callers runs before one with a sender, so keys are not scoped per sender: ${advice}`;
}
