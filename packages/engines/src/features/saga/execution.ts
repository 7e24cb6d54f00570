/** Runs one saga from its journal to its end, under the lease of a slot. */

import { runSaga, type SagaRecord } from '@quorate/patterns/transactions';
import { backoffSeconds } from '../../runtime/async/retry.ts';
import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import { isTooLarge, requestedDelayMs } from '../../runtime/errors/classify.ts';
import { errorDetailsOf } from '../../runtime/errors/error-details.ts';
import { Suspects } from '../../runtime/handlers/suspects.ts';
import type { Values } from '../../runtime/values/values.ts';
import { ActiveSagas } from './active-sagas.ts';
import { reportFailure } from './failure-report.ts';
import type { HeldSlot } from './held-slot.ts';
import { type BegunEntry, type Claim, decode, encode, stepKeyPrefixOf } from './journal.ts';
import { describeStep, planFor } from './plan.ts';
import { type SagaResult, storeResult, storeStuck } from './results.ts';
import { retain } from './retention.ts';
import { errorAt, withHiddenError } from './saga-errors.ts';
import { unfinishedAttempts } from './saga-reporter.ts';
import type { StepFindings } from './step-attempt.ts';

const DELAY_MAX_MS = 300_000;

/** How a saga has come to this slot, if its runner knows more than the journal tells. */
export interface Arrival<I> {
  /** The claim in the `open` record, if the saga was left behind by an earlier holder of the slot. */
  readonly inherited?: Claim;
  /** The only entry of a journal that this slot has just created, which need not be read. */
  readonly created?: BegunEntry<I> | undefined;
}

/** Returns undefined if the saga does not belong to this slot, or no longer does. */
export function execute<Tx, I, R>(
  slot: HeldSlot<Tx, I, R>,
  id: string,
  arrival: Arrival<I> = {},
): Promise<SagaResult<R> | undefined> {
  const findings: StepFindings = { onceKeys: new Set() };
  return slot.definition.context.state(ActiveSagas).during(findings, () => runToEnd(slot, id, arrival, findings));
}

async function runToEnd<Tx, I, R>(
  slot: HeldSlot<Tx, I, R>,
  id: string,
  { inherited, created }: Arrival<I>,
  findings: StepFindings,
): Promise<SagaResult<R> | undefined> {
  const { definition, journal } = slot;
  const { keys, reporter } = definition;
  const log = keys.log(id);
  const { values } = definition.context;
  // Steps receive the stored copy of the input, as they would after a crash.
  const entries = created ? [decode<SagaRecord<I, R>>(values, encode(values, created))] : await journal.read(log);
  if (!(await isOurs(slot, id, entries, inherited))) {
    await journal.delete(keys.open(slot.number, id));
    return undefined;
  }
  // The process that resumed it leaves this to the runner, so that it also happens if that process crashes.
  if (entries.some(({ kind }) => kind === 'resumed')) await journal.delete(keys.stuck(id));
  const begun = entries[0] as BegunEntry<I>;
  const keyPrefix = stepKeyPrefixOf(log, begun);
  if (inherited !== undefined) reporter.takenOver(id, keyPrefix, entries);
  const end = await runSteps(slot, id, entries, findings);
  if (end.kind === 'reread') return execute(slot, id);
  if (end.kind === 'stuck') {
    const { lastStarted } = findings;
    if (inherited !== undefined && entries.at(-1)?.kind !== 'stuck')
      reporter.stuck(id, end, lastStarted && describeStep(definition.name, id, begun, lastStarted));
    await storeStuck(slot, id, end);
  } else if (end.kind !== 'superseded') {
    // It is unknown whether the attempts of earlier runners used `once`.
    for (const entry of entries)
      if (entry.kind === 'started')
        findings.onceKeys.add(`${keyPrefix}/${entry.step}/${entry.direction}/${entry.attempt}`);
    const needsJournal = !(await storeResult(slot, id, end, begun.inputDigest));
    await retain(slot, id, { onceKeys: [...findings.onceKeys], by: begun.by }, needsJournal);
  }
  await journal.delete(keys.open(slot.number, id));
  return end.kind === 'superseded' ? undefined : end;
}

/** An `open` record can be obsolete, because its writer may have crashed just before the start or after the end. */
async function isOurs<Tx, I, R>(
  { definition: { keys }, journal }: HeldSlot<Tx, I, R>,
  id: string,
  entries: readonly SagaRecord<I, R>[],
  inherited: Claim | undefined,
): Promise<boolean> {
  if (entries[0]?.kind !== 'begun') return false;
  if (inherited === undefined) return true;
  const latest = (entries as readonly Claim[]).findLast(({ by }) => by !== undefined);
  if (inherited.by !== undefined && inherited.by !== latest?.by) return false;
  // The writer of this first entry may have crashed before it saw that the saga had already ended.
  const hasEnded = entries.length === 1 && (await journal.get(keys.ended(id))) !== undefined;
  if (hasEnded) await journal.deleteLog(keys.log(id));
  return !hasEnded;
}

/** `reread`: the journal differs from what the kernel has written, and this process must continue from it. */
async function runSteps<Tx, I, R>(
  { definition, lease, journal }: HeldSlot<Tx, I, R>,
  id: string,
  entries: readonly SagaRecord<I, R>[],
  findings: StepFindings,
): Promise<SagaResult<R> | { readonly kind: 'superseded' } | { readonly kind: 'reread' }> {
  const { env, shutdown } = definition.context;
  const suspects = Suspects.of(env);
  const [log, begun] = [definition.keys.log(id), entries[0] as BegunEntry<I>];
  const active = definition.context.state(ActiveSagas);
  const wait = (ms: number): Promise<void> => active.exceptDuring(findings, sleepUnlessAborted(env, ms, lease.signal));
  let last = entries.at(-1);
  let mustReread = false;
  /** Held from before an attempt is journalled until its outcome is. */
  let permission: Disposable | undefined;
  const endPermission = (): void => permission?.[Symbol.dispose]();
  const journalled = [...entries];
  findings.wasInterrupted = isInterruption(last) || last?.kind === 'started';

  const append = async (_log: string, position: number, given: SagaRecord<I, R>): Promise<boolean> => {
    // An interruption does not count as an attempt. After an uncaught error, leave the journal as a crash would.
    if (isInterruption(given) && findings.hasCrashed === true) throw lease.signal.reason;
    if (given.kind === 'started')
      permission = await suspects.enter(unfinishedAttempts(journalled), definition.lockOptions.ttlMs, lease.signal);
    const entry = withFailure(given, findings.error);
    journalled.push(entry);
    [last, findings.error] = [entry, undefined];
    if (entry.kind === 'done') findings.wasInterrupted = false;
    try {
      const isAppended = await journal.append(log, position, entry);
      if (entry.kind !== 'started') endPermission();
      if (isAppended) return true;
    } catch (error) {
      await journal.append(log, position, withoutOversizedResult(definition.context.values, entry, error));
      mustReread = true;
    }
    // If the position is not taken, as when a failover has lost the last entries, no other runner has the saga.
    mustReread ||= (await journal.read(log)).length <= position;
    return false;
  };

  // The kernel does not back off after an interruption, so a delay that the step asked for is observed here.
  if (isInterruption(last) && 'retryAfterMs' in last!) {
    await wait(requestedDelayMs(last));
    last = undefined;
  }
  const delayMs = (starts: number): number =>
    Math.max(backoffSeconds(env, starts, DELAY_MAX_MS), requestedDelayMs(last));
  const kernelContext = {
    log: { read: async () => entries, append },
    pause: (starts: number) => wait(delayMs(starts)),
    isStopping: () => lease.signal.aborted && shutdown.closing.aborted,
  };
  const plan = planFor(definition, id, begun, lease, findings);
  const end = await runSaga(plan, kernelContext, { id: stepKeyPrefixOf(log, begun), input: begun.input }).finally(
    endPermission,
  );
  findings.lastStarted = journalled.findLast((entry) => entry.kind === 'started');
  if (mustReread) return { kind: 'reread' };
  if (end.kind === 'completed' || end.kind === 'superseded') return end;
  const reason = journalled.findLastIndex(({ kind }) => kind === (end.kind === 'stuck' ? 'stuck' : 'turned'));
  const result = withHiddenError(end, errorAt(journalled, reason).errorDetails);
  // Otherwise an earlier runner has ended the saga, and reported it.
  if (journalled.length > entries.length) reportFailure(definition, id, journalled.slice(0, reason), result, findings);
  return result;
}

const isInterruption = (entry: SagaRecord<unknown, unknown> | undefined): boolean =>
  entry?.kind === 'unknown' && entry.isInterrupted === true;

/**
 * Journals the error's details and its `retryAfterMs`. A process that takes over waits for all of that, since its clock
 * may differ.
 */
function withFailure<I, R>(entry: SagaRecord<I, R>, error: unknown): SagaRecord<I, R> {
  if ((entry.kind !== 'failed' && entry.kind !== 'unknown') || error === undefined) return entry;
  const retryAfterMs = requestedDelayMs(error);
  return {
    ...entry,
    ...(retryAfterMs > 0 && { retryAfterMs }),
    ...(!isInterruption(entry) && { errorDetails: errorDetailsOf(error) }),
  };
}

/**
 * Treats a result that is too large for the backend like one that cannot be stored: the step has had its effect, and another
 * attempt would fail in the same way. Rethrows any other error.
 */
function withoutOversizedResult<I, R>(values: Values, entry: SagaRecord<I, R>, error: unknown): SagaRecord<I, R> {
  const hasResult = entry.kind === 'done' && entry.direction === 'forward';
  if (!(hasResult && isTooLarge(error, encode(values, entry).length))) throw error;
  const { step, direction } = entry;
  const why = `the result of step ${step} cannot be stored: ${error.message}`;
  return { kind: 'unknown', step, direction, isFinal: true, why };
}
