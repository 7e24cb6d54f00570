/** Stores and reads how a saga has ended. */

import type { SagaEnd, SagaRecord } from '@quorate/patterns/transactions';
import { isTooLarge } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import type { Reading } from '../../runtime/values/values.ts';
import type { HeldSlot } from './held-slot.ts';
import { type BegunEntry, decode, encode, readJournal } from './journal.ts';
import type { SagaDefinition } from './saga-definition.ts';
import { errorAt, withHiddenError } from './saga-errors.ts';

interface Failure {
  /** The class name, stack and causes of the error in `why`. Not enumerable, so `JSON.stringify` omits it. */
  readonly errorDetails?: ErrorDetails | undefined;
}

/** How a saga ended: `completed`, `compensated` or `stuck`. */
export type SagaResult<R> =
  | Extract<SagaEnd<R>, { readonly kind: 'completed' }>
  | (Extract<SagaEnd<R>, { readonly kind: 'compensated' }> & Failure)
  | (Extract<SagaEnd<R>, { readonly kind: 'stuck' }> & Failure);

type Stuck = Extract<SagaResult<never>, { readonly kind: 'stuck' }>;

/**
 * The `ended` record. A step that returned undefined has only its name. `results` is missing if they are too large for
 * one record, and the journal is then kept instead.
 */
type StoredResult<R> =
  | Exclude<SagaResult<R>, { readonly kind: 'completed' }>
  | { readonly kind: 'completed'; readonly results?: readonly (readonly [string, R?])[] };

/** Returns false if the record lacks the results of the steps. */
export async function storeResult<Tx, I, R>(
  slot: HeldSlot<Tx, I, R>,
  id: string,
  end: SagaResult<R>,
  inputDigest: string | undefined,
): Promise<boolean> {
  const [journal, key] = [slot.journal, slot.definition.keys.ended(id)];
  if (end.kind !== 'completed')
    return journal.create(key, { ...end, errorDetails: end.errorDetails, inputDigest }).then(() => true);
  const results = [...end.results].map(([name, value]) => (value === undefined ? [name] : [name, value]));
  try {
    if (await journal.create(key, { ...end, results, inputDigest })) return true;
  } catch (error) {
    if (!isTooLarge(error, encode(slot.definition.context.values, { results }).length)) throw error;
    await journal.create(key, { kind: end.kind, inputDigest });
  }
  // An earlier runner may have written either form.
  const stored = await journal.get<StoredResult<R>>(key);
  return stored?.kind === 'completed' && stored.results !== undefined;
}

/** Repeats until the index matches the journal, because the saga may be resumed, and get stuck again, meanwhile. */
export async function storeStuck<Tx, I, R>(slot: HeldSlot<Tx, I, R>, id: string, end: Stuck): Promise<void> {
  const [journal, { keys }] = [slot.journal, slot.definition];
  await journal.create(keys.stuck(id), end);
  for (;;) {
    const indexed = await journal.get<Stuck>(keys.stuck(id));
    const last = (await journal.read(keys.log(id))).at(-1);
    const stuck = last?.kind === 'stuck' ? last : undefined;
    if (indexed?.step === stuck?.step && indexed?.direction === stuck?.direction) return;
    await (indexed === undefined ? journal.create(keys.stuck(id), stuck!) : journal.delete(keys.stuck(id)));
  }
}

/** A call of `run()` whose id belongs to a saga with another input. It has had no effect. */
export class OtherInputError extends EngineError {
  constructor(name: string, id: string) {
    super('mismatch', `saga ${id} of ${name} was started with another input: use a new id for each saga`);
  }
}

/** Throws an {@link OtherInputError} if saga `id` is unfinished, and was started with another input. */
export async function checkInput<Tx, I, R>(
  { context, keys, name }: SagaDefinition<Tx, I, R>,
  id: string,
  digest: string,
): Promise<void> {
  const { env, backend } = context;
  const [first] = await withTimeouts(env, backend.logs).read(keys.log(id), 0n, 1);
  if (first === undefined || (decode<BegunEntry<I>>(context.values, first).inputDigest ?? digest) === digest) return;
  // A late caller may briefly create a journal for a saga that has ended. The result then decides.
  if ((await withTimeouts(env, backend.records).get(keys.ended(id))) === undefined) throw new OtherInputError(name, id);
}

/**
 * Returns the result of a saga without a lease. Undefined if it is running or unknown.
 *
 * @param digest That of the caller's input. If the saga had another, this throws an {@link OtherInputError}.
 */
export async function findResult<Tx, I, R>(
  definition: SagaDefinition<Tx, I, R>,
  id: string,
  digest?: string,
): Promise<SagaResult<R> | undefined> {
  const { context, keys } = definition;
  const records = withTimeouts(context.env, context.backend.records);
  const stored = await records.get(keys.ended(id));
  if (stored === undefined) {
    if ((await records.get(keys.stuck(id))) === undefined) return undefined;
    if (digest !== undefined) await checkInput(definition, id, digest);
    return findStuck(definition, id);
  }
  const { inputDigest = digest, ...end } = decode<StoredResult<R> & { readonly inputDigest?: string }>(
    context.values,
    stored.value,
  );
  if (digest !== undefined && inputDigest !== digest) throw new OtherInputError(definition.name, id);
  if (end.kind !== 'completed') return withHiddenError(end, end.errorDetails);
  const results =
    end.results ??
    (await journalOf(definition, id, 'decode')).flatMap((entry) =>
      entry.kind === 'done' && entry.direction === 'forward' ? [[entry.step, entry.result] as const] : [],
    );
  return { ...end, results: new Map(results.map(([step, result]) => [step, result as R])) };
}

/** Reads the journal, because the index is outdated if a process crashed after resuming, or a write arrived late. */
async function findStuck<Tx, I, R>(definition: SagaDefinition<Tx, I, R>, id: string): Promise<Stuck | undefined> {
  return stuckIn(await journalOf(definition, id, 'inspect'));
}

export function stuckIn<I, R>(entries: readonly SagaRecord<I, R>[]): Stuck | undefined {
  const last = entries.at(-1);
  if (last?.kind !== 'stuck') return undefined;
  const stuck: Stuck = { kind: 'stuck', step: last.step, direction: last.direction, why: last.why };
  return withHiddenError(stuck, errorAt(entries, entries.length - 1).errorDetails);
}

function journalOf<Tx, I, R>(
  { context, keys }: SagaDefinition<Tx, I, R>,
  id: string,
  reading: Reading,
): Promise<readonly SagaRecord<I, R>[]> {
  const logs = withTimeouts(context.env, context.backend.logs);
  return readJournal(context.values, reading, (from, limit) => logs.read(keys.log(id), from, limit));
}
