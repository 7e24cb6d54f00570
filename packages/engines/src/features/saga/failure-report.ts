/** Reports a saga that is compensated or stuck to the coordinator's option `onFailed`. */
import type { SagaRecord } from '@quorate/patterns/transactions';
import { errorFromDetails } from '../../runtime/errors/error-details.ts';
import type { BegunEntry } from './journal.ts';
import { describeStep } from './plan.ts';
import type { SagaResult } from './results.ts';
import type { SagaDefinition } from './saga-definition.ts';
import type { StepFindings } from './step-attempt.ts';

/** @param entries The journal up to the entry at which the saga has turned back or become stuck. */
export function reportFailure<Tx, I, R>(
  { context: { hooks }, name }: SagaDefinition<Tx, I, R>,
  id: string,
  entries: readonly SagaRecord<I, R>[],
  { kind, why, errorDetails }: Exclude<SagaResult<R>, { readonly kind: 'completed' }>,
  { failures }: StepFindings,
): void {
  if (!hooks.hasOnFailed) return;
  const started = entries.findLast((entry) => entry.kind === 'started');
  if (started === undefined) return;
  const own = failures?.[started.direction];
  const stored = errorDetails === undefined ? new Error(why) : errorFromDetails(errorDetails);
  const error = errorDetails !== undefined && own?.step === started.step ? own.error : stored;
  hooks.failed(
    describeStep(name, id, entries[0] as BegunEntry<I>, started),
    kind === 'stuck' ? 'stuck' : 'failed',
    error,
  );
}
