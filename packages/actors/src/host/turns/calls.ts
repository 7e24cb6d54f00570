/**
 * Applies each call once, and the calls of one caller in the order in which it made them.
 *
 * A caller sends many calls without waiting, and each names its predecessor. A call whose predecessor has not finished
 * here is sent back. The calls that a handler makes carry a key, which is the same in each run of that handler.
 */
import { EngineError } from '@quorate/engines';
import type { Instant } from '@quorate/patterns/base';
import { digestOf, sideKey } from '../../runtime/keys.ts';
import {
  type CallId,
  type CallRequest,
  done,
  type Origin,
  type Outcome,
  type Response,
  refused,
  retryLater,
} from '../../runtime/messages.ts';
import type { Run } from '../handlers.ts';
import type { SideRow } from '../record.ts';
import { findOutcome, fitsInline, IN_SIDE_ROW, isObsolete, keptUntil, lastSequence, withReceipt } from './receipts.ts';
import { DAY_MS, type Turn } from './turn.ts';

const KEY_RETENTION_MS = DAY_MS;
/** A repeated inner call renews its receipt if that gains at least this much time. */
const RENEWAL_MIN_MS = 3_600_000;

export function handleCall(turn: Turn, request: CallRequest, deadline: Instant): Response | Promise<Response> {
  const { record, hasRoomForSideRows, unsavedOutcomes } = turn.activation;
  const { id, key } = request;
  if (isObsolete(record.receipts, id, turn.scope.now())) return tooLate(request);
  // An earlier attempt may be among the unsaved outcomes.
  if (id.isRetry && unsavedOutcomes?.has(id))
    return saveEarlierOutcomes(turn, id).then(() => handleCall(turn, request, deadline));
  const outcome = findOutcome(record.receipts, id);
  if (outcome === IN_SIDE_ROW) return turn.readSideRow(resultKey(turn, id)).then((row) => done(row!.value));
  if (outcome !== undefined) return done(outcome);
  if ((id.after ?? 0) > lastFinished(turn, id)) return retryLater('an earlier call to it has not finished');
  if (key !== undefined) return callWithKey(turn, request, key, deadline);
  if (isOvertaken(turn, id)) return tooLate(request);
  if (!hasRoomForSideRows) return turn.durable().then(() => handleCall(turn, request, deadline));
  const origin = (): Origin => ({ id: nameOf(id), attempt: '', until: keptUntil(id) });
  const run = turn.run({ kind: 'calls', call: request, origin, deadline });
  return run instanceof Promise ? run.then((ended) => finish(turn, id, ended)) : finish(turn, id, run);
}

/**
 * A call without effects needs no write, unless it is a retry. An earlier attempt might then still arrive, run on
 * another state and contradict this response.
 */
function finish(turn: Turn, id: CallId, run: Run): Response | Promise<Response> {
  const { activation } = turn;
  if (!turn.changes(run.effects) && !id.isRetry) activation.noteUnsaved(id, run.outcome);
  else if (activation.unsavedOutcomes?.has(id)) return saveEarlierOutcomes(turn, id).then(() => finish(turn, id, run));
  else {
    turn.apply(run.effects);
    saveOutcome(turn, id, run.outcome);
  }
  return done(run.outcome);
}

async function callWithKey(turn: Turn, request: CallRequest, key: string, deadline: Instant): Promise<Response> {
  const { scope, activation } = turn;
  const { actor, id, method, args, outer } = request;
  const digest = digestOf(actor, key);
  const [rowKey, fingerprint] = [sideKey(actor, `k${digest}`), digestOf(method, args)];
  const stored = await turn.readSideRow(rowKey);
  if (stored !== undefined && isBinding(stored, outer, scope.now())) {
    if (stored.fingerprint !== fingerprint) return refused(mismatchOf(request));
    if (outer !== undefined && outer.until > stored.until + RENEWAL_MIN_MS)
      turn.setSideRow(rowKey, { ...stored, until: outer.until }, stored);
    return finish(turn, id, { outcome: stored.value, effects: undefined });
  }
  if (isOvertaken(turn, id)) return tooLate(request);
  const origin = (): Origin => ({
    id: digest,
    attempt: outer?.attempt ?? nameOf(id),
    until: outer === undefined ? scope.now() + KEY_RETENTION_MS : Math.max(outer.until, keptUntil(id)),
  });
  const { outcome, effects } = await turn.run({ kind: 'calls', call: request, origin, deadline });
  // The application may use the key of a failed call again.
  if (effects === undefined && outer === undefined) return finish(turn, id, { outcome, effects });
  if (activation.unsavedOutcomes?.has(id)) await saveEarlierOutcomes(turn, id);
  const inner = outer && { attempt: outer.attempt, hasEffects: turn.changes(effects) };
  turn.apply(effects);
  turn.setSideRow(rowKey, { until: origin().until, value: outcome, fingerprint, inner }, stored);
  activation.record.receipts = withReceipt(activation.record.receipts, id, undefined);
  return done(outcome);
}

/**
 * Whether the stored outcome is the response to this call. An inner call that has changed nothing runs again in a later
 * attempt of the outer call, which could otherwise never recover from its failure.
 */
function isBinding({ inner, until }: SideRow, outer: CallRequest['outer'], now: number): boolean {
  if (inner === undefined || outer === undefined) return true;
  if (typeof outer.attempt === 'number') return inner.hasEffects || outer.attempt <= Number(inner.attempt);
  // The key of the outer call may have expired and been reused, before this row was deleted.
  return now < until && (inner.hasEffects || outer.attempt === inner.attempt);
}

function mismatchOf({ actor, method, key, outer }: CallRequest): EngineError {
  const message =
    outer === undefined
      ? `the key ${key} was used for another call to ${actor}`
      : `a handler that runs again has called ${method}() of ${actor} with other arguments than in its earlier run: pass the same arguments in each run`;
  return new EngineError('mismatch', message);
}

/** A retry of a call without effects must not run again after the later call that is about to be stored. */
async function saveEarlierOutcomes(turn: Turn, id: CallId): Promise<void> {
  for (const [sequence, outcome, expiresAt] of turn.activation.unsavedOutcomes!.take(id)) {
    saveOutcome(turn, { ...id, sequence, expiresAt }, outcome);
    if (!turn.activation.hasRoomForSideRows) await turn.durable();
  }
}

export function saveOutcome(turn: Turn, id: CallId, outcome: Outcome): void {
  const { record } = turn.activation;
  const isInline = fitsInline(record.receipts, outcome);
  if (!isInline) turn.setSideRow(resultKey(turn, id), { until: keptUntil(id), value: outcome }, undefined);
  record.receipts = withReceipt(record.receipts, id, isInline ? outcome : IN_SIDE_ROW);
  turn.commit();
}

const lastFinished = ({ activation }: Turn, id: CallId): number =>
  Math.max(lastSequence(activation.record.receipts, id), activation.unsavedOutcomes?.lastSequence(id) ?? 0);

/** Its caller has given up on it, and a later call has been applied. */
const isOvertaken = (turn: Turn, id: CallId): boolean => id.after !== undefined && id.sequence < lastFinished(turn, id);

const tooLate = ({ actor }: CallRequest): Response =>
  refused(new EngineError('timed-out', `a call to ${actor} arrived after its deadline: check the clocks`));

const nameOf = ({ caller, sequence }: CallId): string => `${caller}-${sequence}`;

const resultKey = ({ activation }: Turn, id: CallId): string => sideKey(activation.key, `r${nameOf(id)}`);
