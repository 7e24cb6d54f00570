/**
 * Deletes what a finished saga leaves behind, after `keepMs`: its result, the results of its steps' `once` calls, and
 * its journal if that had to be kept. The backend expires the records where it can. Otherwise an `expiry` record
 * schedules the deletion, and the recovery leader carries it out.
 */
import { reasonOf } from '@quorate/patterns/base';
import { readEach } from '../../runtime/async/read-each.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import type { HeldSlot } from './held-slot.ts';
import { type Claim, SagaJournal } from './journal.ts';
import type { SagaDefinition } from './saga-definition.ts';
import { numberAndId } from './saga-keys.ts';
import { onceRecordOf } from './step-attempt.ts';

/** What a saga leaves besides its result. `by` is the claim in the first entry of its journal. */
interface Remains extends Claim {
  readonly onceKeys: readonly string[];
}

/** The `expiry` record. `by` and `revision` keep it from deleting a later saga that has the same id. */
interface ExpiryRecord extends Remains {
  readonly version: 1;
  /** The revision of the `ended` record, in decimal. */
  readonly revision: string;
}

/** The first sweep comes early, so that instances that restart often still sweep. */
const FIRST_SWEEP_MS = 60_000;
const SWEEP_MS = 3_600_000;
const SWEEP_MIN_MS = 1000;
const CONCURRENT_DELETIONS = 8;

/** Schedules the deletion of a saga whose result has been stored, and deletes its journal unless that is needed. */
export async function retain<Tx, I, R>(
  { definition, journal }: HeldSlot<Tx, I, R>,
  id: string,
  remains: Remains,
  needsJournal: boolean,
): Promise<void> {
  const { context, keys, keepMs } = definition;
  // While the journal exists, the next holder of the slot repeats this after a crash. So it is deleted last.
  if (needsJournal || !(await expireRecords(definition, id, remains))) {
    const ended = await journal.getStored(keys.ended(id));
    await context.serverClock.refresh();
    const record: ExpiryRecord = { version: 1, ...remains, revision: String(ended?.revision) };
    await journal.create(`${keys.expiryPrefix}${Math.ceil(context.serverClock.now() + keepMs)}/${id}`, record);
  }
  if (!needsJournal) await journal.deleteLog(keys.log(id));
}

/** Returns false if the backend cannot expire records, or has failed to. */
async function expireRecords<Tx, I, R>(
  { context, keys, keepMs, limiter }: SagaDefinition<Tx, I, R>,
  id: string,
  { onceKeys }: Remains,
): Promise<boolean> {
  const records = withTimeouts(context.env, context.backend.records);
  if (records.expire === undefined) return false;
  const expire = async (): Promise<boolean> => {
    // These expire first, because a later saga with the same id must not find them.
    for (const key of onceKeys.map(onceRecordOf))
      if ((await records.get(key)) !== undefined) await records.expire!(key, keepMs);
    await records.expire!(keys.ended(id), keepMs);
    return true;
  };
  return limiter.run(expire).catch(() => false);
}

export function sweepDelayMs({ keepMs }: { readonly keepMs: number }, sweep: 'first' | 'next'): number {
  return Math.max(SWEEP_MIN_MS, Math.min(sweep === 'first' ? FIRST_SWEEP_MS : SWEEP_MS, keepMs));
}

/** Carries out the deletions that are due, unless the signal of `lease` aborts. Never rejects. */
export async function sweepExpired<Tx, I, R>(
  definition: SagaDefinition<Tx, I, R>,
  lease: LockHandle<Tx>,
): Promise<void> {
  const { context, keys, limiter, name } = definition;
  const journal = new SagaJournal<Tx, I, R>(context, lease, limiter);
  try {
    await context.serverClock.refresh();
    const now = context.serverClock.now();
    const due = (await journal.list(keys.expiryPrefix)).filter((suffix) => numberAndId(suffix)[0] <= now);
    const deleteOne = async (suffix: string): Promise<undefined> =>
      void (lease.signal.aborted || (await deleteExpired(definition, journal, suffix)));
    await readEach(due, deleteOne, CONCURRENT_DELETIONS);
  } catch (error) {
    if (lease.signal.aborted || isTransient(error)) return;
    context.warnings.once('QUORATE_SAGA', `finished sagas of ${name} cannot be deleted: ${reasonOf(error)}`, { error });
  }
}

async function deleteExpired<Tx, I, R>(
  { keys }: SagaDefinition<Tx, I, R>,
  journal: SagaJournal<Tx, I, R>,
  suffix: string,
): Promise<void> {
  const [key, [, id]] = [keys.expiryPrefix + suffix, numberAndId(suffix)];
  const record = await journal.get<ExpiryRecord>(key);
  if (record?.version !== 1) return;
  const ended = await journal.getStored(keys.ended(id));
  if (ended !== undefined && String(ended.revision) === record.revision) {
    for (const onceKey of record.onceKeys) await journal.delete(onceRecordOf(onceKey));
    await journal.delete(keys.ended(id));
  }
  // The journal goes after the result, which may depend on it.
  const [begun] = (await journal.read(keys.log(id))) as readonly Claim[];
  if (begun !== undefined && begun.by === record.by) await journal.deleteLog(keys.log(id));
  await journal.delete(key);
}
