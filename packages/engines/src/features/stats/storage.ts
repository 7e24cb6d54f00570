/**
 * The records that hold statistics. See docs/decisions/0072-statistics.md.
 *
 * - `stats/new/<id>`: a report, which has the figures of one process for about a minute.
 * - `stats/minutes/<hour>/<kind>/<name>`, `stats/hours/<day>/<kind>/<name>`: archives, into which reports are merged.
 * - `stats/round`: the reports that the latest round of merging has taken.
 * - `stats/turns/<minute>/<kind>/<name>`: exists if a process counts that large backlog, so that the others need not.
 * - `stats/counted/<name>`: the last position of a stream that has been counted as added.
 * - `stats/brief/<hour>/<kind>/<name>`: exists if a worker that deletes finished jobs within minutes has worked then.
 */
import type { RecordStore, StoredRecord } from '../../ports/record-store.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { StoredSeries } from './series.ts';
import type { StatsKind } from './types.ts';

const FORMAT = 1;

export const MINUTE_MS = 60_000;
export const REPORT_PREFIX = 'stats/new/';
export const COUNTING_PREFIX = 'stats/turns/';
export const BRIEF_PREFIX = 'stats/brief/';
export const ROUND_KEY = 'stats/round';

/** The kind and the name of a queue, workflow or stream. */
export type Subject = `${StatsKind}/${string}`;

/** The queue that stores the jobs of a queue, or the runs of a workflow. */
export const queueOfSubject = (subject: Subject): string => subject.replace(/^queue\//, '');

/** One resolution of the history. All lengths are in minutes. */
export interface Tier {
  readonly prefix: string;
  readonly point: number;
  readonly archive: number;
  readonly kept: number;
}

export const MINUTES: Tier = { prefix: 'stats/minutes/', point: 1, archive: 60, kept: 2 * 1440 };
export const HOURS: Tier = { prefix: 'stats/hours/', point: 60, archive: 1440, kept: 30 * 1440 };
export const TIERS: readonly Tier[] = [MINUTES, HOURS];

export const minuteOf = (ms: number): number => Math.floor(ms / MINUTE_MS);
export const startOf = (minute: number, length: number): number => minute - (minute % length);

/** The first minute of the oldest archive that is kept. */
export const keptFrom = (tier: Tier, nowMs: number): number =>
  startOf(Math.max(0, minuteOf(nowMs) - tier.kept), tier.archive);

/** The start of the keys of all archives that contain a minute. They sort by time. */
export const archivesOf = (tier: Tier, minute: number): string =>
  `${tier.prefix}${String(Math.floor(minute / tier.archive)).padStart(8, '0')}/`;

export const countingKeyOf = (minute: number, subject: string = ''): string =>
  `${COUNTING_PREFIX}${String(minute).padStart(10, '0')}/${subject}`;

export const briefKeyOf = (minute: number, subject: string = ''): string =>
  `${BRIEF_PREFIX}${String(Math.floor(minute / HOURS.point)).padStart(8, '0')}/${subject}`;

export const countedKeyOf = (stream: string): string => `stats/counted/${stream}`;

export interface Counted {
  readonly position: number;
}

export interface Report {
  readonly series: readonly (readonly [Subject, StoredSeries])[];
}

export interface Archive extends StoredSeries {
  /** The number of the last round that has been merged into it. */
  readonly round: number;
}

export interface Round {
  /** Greater than that of every earlier round, even if this record was lost. */
  readonly number: number;
  /** When a process last began to work on it. */
  readonly atMs: number;
  /** The ids of its reports. They are deleted once all archives have them. */
  readonly reports: readonly string[];
  /** The latest reports of earlier rounds, and the time up to which such reports are no longer listed. */
  readonly merged: readonly string[];
  readonly mergedUntilMs: number;
}

export const NO_ROUND: Round = { number: 0, atMs: 0, reports: [], merged: [], mergedUntilMs: -1 };

const TIME_DIGITS = 9;

/** Ids sort by time. */
export const reportIdOf = (atMs: number, random: string): string =>
  Math.floor(atMs).toString(36).padStart(TIME_DIGITS, '0') + random;

export const timeOfReport = (id: string): number => Number.parseInt(id.slice(0, TIME_DIGITS), 36);

/** Returns a test for the reports that were written again after an earlier round had merged and deleted them. */
export function repeatsIn({ reports, merged, mergedUntilMs }: Round): (id: string) => boolean {
  const [current, earlier] = [new Set(reports), new Set(merged)];
  return (id) => !current.has(id) && (earlier.has(id) || timeOfReport(id) <= mergedUntilMs);
}

export const encode = (record: Report | Archive | Round | Counted): Uint8Array =>
  new TextEncoder().encode(JSON.stringify({ format: FORMAT, ...record }));

export function decode<T extends Report | Archive | Round | Counted>(record: StoredRecord | undefined): T | undefined {
  if (record === undefined || record.value.length === 0) return undefined;
  const { format, ...value } = JSON.parse(new TextDecoder().decode(record.value));
  if (format === FORMAT) return value;
  throw new EngineError('unsupported', `the statistics have the format ${format} of a newer release: upgrade Quorate`);
}

/** Lists keys without their prefix, in order. */
export async function namesUnder(records: RecordStore, prefix: string): Promise<string[]> {
  const keys = await (records.keys?.(prefix) ?? records.list(prefix).then((all) => all.map(({ key }) => key)));
  return keys.map((key) => key.slice(prefix.length)).sort();
}
