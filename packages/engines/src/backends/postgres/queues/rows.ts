/** Converts jobs and settlements to SQL parameters, and converts result rows to jobs. */
import type { JobPhase } from '../../../ports/job-index.ts';
import type { JobRestart } from '../../../ports/journal-store.ts';
import type {
  ClaimedQueueJob,
  KeyedJobs,
  NewQueueJob,
  QueueClaim,
  QueueJobState,
  QueueSettlement,
  StoredQueueJob,
} from '../../../ports/queue-store.ts';
import type { EveryField } from '../../support/every-field.ts';
import { endingOf, entryOf, termsText } from '../../support/queues/job-index.ts';
import { isBareCompletion } from '../../support/queues/queue-short-paths.ts';
import { isFinished } from '../../support/queues/queue-stages.ts';
import { isNull } from '../driver/rows.ts';
import type { Settling } from './exchange.ts';
import { ascii } from './fragments.ts';
import { intakeFieldsOf } from './intake-order.ts';

/** Makes the compiler report a new field of `NewQueueJob`, which `rowOfJob` must then handle. */
type StoredJob = EveryField<
  NewQueueJob,
  | 'id'
  | 'isNamed'
  | 'replacesCancelled'
  | 'fingerprint'
  | 'version'
  | 'data'
  | 'options'
  | 'priority'
  | 'delayMs'
  | 'runAtMs'
  | 'key'
  | 'keyConcurrentMax'
  | 'dedupeKey'
  | 'replaces'
  | 'waitMaxMs'
  | 'terms'
>;

/** Converts a job to its element of the parameter `$2` of `add`. The payload is sent separately, in `$3`. */
export const rowOfJob = (job: StoredJob, offsetUs: number): object => ({
  id: job.id,
  key: job.key,
  key_slots: job.keyConcurrentMax,
  dedupe_key: job.dedupeKey,
  replaces: job.replaces,
  wait_max: job.waitMaxMs,
  priority: job.priority,
  delay: job.delayMs,
  run_at: job.runAtMs,
  options: job.options,
  offset_us: offsetUs,
  version: job.version,
  named: job.isNamed,
  replaces_cancelled: job.replacesCancelled,
  fingerprint: job.fingerprint,
  terms: termsText(job.terms),
  ...intakeFieldsOf(job),
});

export interface StoredRow
  extends Pick<ClaimedQueueJob, 'id' | 'data' | 'attempt' | 'crashes'>,
    Record<'key' | 'options' | 'progress' | 'result' | 'error', string | null> {
  readonly state: QueueJobState;
  readonly priority: number;
  readonly added: number;
  readonly started: number | null;
  readonly due: number;
  readonly abridged: boolean;
  readonly keeps_slot: boolean;
  readonly cancelling: boolean;
  readonly entry: readonly [terms: string, phase: JobPhase, position: string] | null;
  readonly cursor?: string;
}

export const listIn = <T>(column: unknown): T[] => (isNull(column) ? [] : JSON.parse(column as string));

export const storedOf = (row: StoredRow): StoredQueueJob => ({
  id: row.id,
  data: row.data,
  attempt: row.attempt,
  crashes: row.crashes,
  key: row.key ?? undefined,
  options: row.options ?? undefined,
  state: row.state,
  priority: row.priority,
  addedAtMs: row.added,
  runAtMs: row.state === 'delayed' ? row.due : undefined,
  startedAtMs: row.started ?? undefined,
  finishedAtMs: isFinished(row.state) ? row.due : undefined,
  progress: row.progress ?? undefined,
  result: row.result ?? undefined,
  error: row.error === null ? undefined : JSON.parse(row.error),
  ...(row.abridged && { isAbridged: true }),
  ...(row.keeps_slot && { holdsKey: true }),
  ...(row.state === 'running' && row.cancelling && { isCancelling: true }),
  ...(row.entry !== null && { index: entryOf(...row.entry) }),
});

export const keyedIn = (rows: readonly Readonly<Record<string, unknown>>[], limit: number): KeyedJobs => ({
  ids: rows.map(({ id }) => id as string),
  next: rows[limit - 1]?.['cursor'] as string | undefined,
});

const fieldsOf = (restart: JobRestart | undefined): object | undefined =>
  restart && { data: ascii(restart.data), journal: restart.journalFrom, inbox: restart.inboxFrom, ...restart.signals };

/** Encodes claims or settlements as a JSON object by job id. Statements read it as `GIVEN`. */
export function byId(claims: readonly (QueueClaim | QueueSettlement)[]): string {
  const entries = claims.map((each) => {
    const entry = {
      claimId: each.claimId,
      progress: ascii(each.progress),
      options: ascii(each.options),
      isPinned: each.isPinned || undefined,
      yields: 'yieldsSlot' in each ? each.yieldsSlot : undefined,
      keeps: 'keepsSlot' in each ? each.keepsSlot : undefined,
      version: 'version' in each ? each.version : undefined,
      kind: 'isAbandoned' in each && each.isAbandoned ? 'abandon' : 'kind' in each ? each.kind : undefined,
      ending: 'kind' in each ? endingOf(each) : undefined,
      restart: 'restart' in each ? fieldsOf(each.restart) : undefined,
      follows: 'follows' in each ? each.follows : undefined,
      record: 'record' in each ? ascii(each.record) : undefined,
      seen: 'inboxSeen' in each ? each.inboxSeen : undefined,
      wanted: 'delayMs' in each ? each.delayMs : undefined,
      result: 'result' in each ? ascii(each.result) : undefined,
      error: 'error' in each ? ascii(JSON.stringify(each.error)) : undefined,
    };
    return `${JSON.stringify(each.id)}:${JSON.stringify(entry)}`;
  });
  return `{${entries}}`;
}

export function settlingOf(settlements: readonly QueueSettlement[]): Settling {
  if (settlements.length === 0) return 'none';
  if (settlements.some(({ follows }) => follows !== undefined)) return 'mixed';
  if (settlements.every((each) => each.kind === 'complete' && each.isDiscarded)) return 'deletions';
  return settlements.every(isBareCompletion) ? 'completions' : 'mixed';
}

/** Returns a JSON object with the claim's id for each job. Ids are hexadecimal, so they need no escaping. */
export function claimIdsById(claims: readonly QueueClaim[]): string {
  const ids = claims.map(({ id }) => id);
  const runs: string[] = [];
  for (let from = 0, to = 0; from < claims.length; from = to) {
    const { claimId } = claims[from]!;
    while (to < claims.length && claims[to]!.claimId === claimId) to++;
    const value = `":${JSON.stringify(claimId)}`;
    runs.push(`"${ids.slice(from, to).join(`${value},"`)}${value}`);
  }
  return `{${runs}}`;
}

export function inOrderOf(ids: readonly string[], jobs: readonly ClaimedQueueJob[]): readonly ClaimedQueueJob[] {
  if (jobs.every(({ id }, at) => id === ids[at])) return jobs;
  const found = new Map<string, ClaimedQueueJob>();
  for (let at = 0; at < jobs.length; at++) found.set(jobs[at]!.id, jobs[at]!);
  return ids.map((id) => found.get(id)).filter((job) => job !== undefined);
}
