import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { serialise } from '../../runtime/values/format.ts';
import { RECORD_MAX_BYTES } from '../../runtime/values/size.ts';

/** A saga that needs manual intervention. */
export interface StuckSaga {
  /** The id passed to `run()`. */
  readonly id: string;
  /** The name of the step that failed. */
  readonly step: string;
  /** `forward` if the step failed, and `back` if its compensation did. */
  readonly direction: 'forward' | 'back';
  /** The error of the last attempt. */
  readonly why: string;
  /** The class name, stack and causes of that error, if they were recorded. */
  readonly errorDetails?: ErrorDetails;
}

/** The step and direction at which a saga is expected to be stuck. */
export type StuckAt = Partial<Pick<StuckSaga, 'step' | 'direction'>>;

/**
 * The outcome of a stuck step, as an operator has established it. For {@link Sagas.retry}.
 *
 * With `step` or `direction`, it applies only if the saga is stuck there. While that step is being retried, `applied`
 * takes effect if it gets stuck again, and `not-applied` is ignored.
 */
export type StepVerdict<R> = StuckAt &
  ({ readonly kind: 'applied'; readonly result: R } | { readonly kind: 'not-applied'; readonly why: string });

export const isStuckAt = ({ step, direction }: StuckAt, expected: StuckAt | undefined): boolean =>
  (expected?.step ?? step) === step && (expected?.direction ?? direction) === direction;

/** A malformed verdict must not be accepted, or a payment that never happened could count as made. */
export function checkVerdict(verdict: StepVerdict<unknown>): void {
  if (typeof verdict !== 'object' || verdict === null)
    throw invalid(`verdict must be { kind: 'applied', result } or { kind: 'not-applied', why }, not ${shown(verdict)}`);
  const { kind, ...rest } = verdict;
  if (kind !== 'applied' && kind !== 'not-applied')
    throw invalid(`verdict.kind must be 'applied' or 'not-applied', not ${shown(kind)}`);
  const { result, why } = rest as { readonly result?: unknown; readonly why?: unknown };
  if (kind === 'not-applied' && typeof why !== 'string') throw invalid(`why must be a string, not ${shown(why)}`);
  if (result !== undefined) serialise('result', result, { maxBytes: RECORD_MAX_BYTES, convertsInstances: true });
}

/** A verdict about a step that does not exist would silently never apply. `steps` are those of this saga. */
export function checkStuckAt(
  { step, direction }: StuckAt,
  isStep: (name: string) => boolean,
  steps: readonly string[],
): void {
  if (typeof step === 'string' && !isStep(step))
    throw invalid(`step must be one of ${steps.join(', ')}, not ${shown(step)}`);
  if (direction && direction !== 'forward' && direction !== 'back')
    throw invalid(`direction must be 'forward' or 'back', not ${shown(direction)}`);
}
