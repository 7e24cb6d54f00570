/**
 * Merges reports into archives, and deletes old archives. Any process may do so, and may stop at any point: a round
 * fixes its reports first, and each archive stores the last round that it has, so another process can repeat it.
 */
import type { RecordStore } from '../../ports/record-store.ts';
import { readEach } from '../../runtime/async/read-each.ts';
import { readRecords } from '../../runtime/async/read-records.ts';
import type { Context } from '../../runtime/context.ts';
import { Series, type StoredSeries } from './series.ts';
import {
  type Archive,
  archivesOf,
  BRIEF_PREFIX,
  briefKeyOf,
  COUNTING_PREFIX,
  countingKeyOf,
  decode,
  encode,
  keptFrom,
  minuteOf,
  NO_ROUND,
  REPORT_PREFIX,
  type Report,
  ROUND_KEY,
  type Round,
  repeatsIn,
  startOf,
  TIERS,
  timeOfReport,
} from './storage.ts';

/** However many processes there are, they begin a round only this often. */
const ROUND_GAP_MS = 120_000;
const ROUND_REPORTS_MAX = 500;
/** A report that is repeated after this many later ones is ignored, because it may have been merged. */
const MERGED_MAX = 1000;
/** The pool is the application's, so only a few writes are in flight. */
const WRITES_AT_ONCE = 4;
const RECORDS_PER_READ = 50;
const DELETIONS_PER_REQUEST = 500;
const HOUR_MS = 3_600_000;

type Listed = { readonly key: string; readonly revision: bigint };

const chunksOf = <T>(items: readonly T[], size: number): T[][] =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size));

export class Merging {
  readonly #context: Context<unknown>;
  readonly #records: RecordStore;

  constructor(context: Context<unknown>, records: RecordStore) {
    this.#context = context;
    this.#records = records;
  }

  /** Merges all reports, unless another process has begun to do so within `gapMs`. */
  async run(gapMs: number = ROUND_GAP_MS): Promise<void> {
    const records = this.#records;
    const stored = await records.get(ROUND_KEY);
    let [round, revision] = [decode<Round>(stored) ?? NO_ROUND, stored?.revision ?? 0n];
    if (Math.abs(this.#nowMs - round.atMs) < gapMs) return;
    const isNewHour = Math.floor(round.atMs / HOUR_MS) !== Math.floor(this.#nowMs / HOUR_MS);
    for (let hasMore = true; hasMore;) {
      const listed = new Map(
        (await records.list(REPORT_PREFIX)).map((each) => [each.key.slice(REPORT_PREFIX.length), each]),
      );
      const isRepeat = repeatsIn(round);
      const repeats = [...listed.keys()].filter(isRepeat);
      const unmerged = [...listed.keys()].filter((id) => !isRepeat(id));
      const isUnfinished = round.reports.some((id) => listed.has(id));
      round = isUnfinished ? { ...round, atMs: this.#nowMs } : this.#after(round, unmerged.slice(0, ROUND_REPORTS_MAX));
      const result = await records.put(ROUND_KEY, encode(round), revision);
      if (!result.stored) return;
      revision = result.revision;
      await this.#apply(round);
      await this.#delete([...round.reports, ...repeats].flatMap((id) => listed.get(id) ?? []));
      hasMore = unmerged.some((id) => !round.reports.includes(id));
    }
    if (isNewHour) await this.#deleteOld();
  }

  get #nowMs(): number {
    return Math.floor(this.#context.serverClock.now());
  }

  #after(previous: Round, reports: readonly string[]): Round {
    const atMs = this.#nowMs;
    const all = [...previous.merged, ...previous.reports];
    // A report from a process whose clock is ahead must not make those of the others look like repeats.
    const forgotten = all
      .slice(0, -MERGED_MAX)
      .map(timeOfReport)
      .filter((ms) => ms <= atMs);
    const mergedUntilMs = Math.max(previous.mergedUntilMs, ...forgotten);
    return {
      number: Math.max(previous.number + 1, atMs),
      atMs,
      reports,
      merged: all.slice(-MERGED_MAX),
      mergedUntilMs,
    };
  }

  /** If a report is missing, another process has finished the round, and no archive is changed. */
  async #apply({ number, reports }: Round): Promise<void> {
    const additions = new Map<string, Series>();
    for (const ids of chunksOf(reports, RECORDS_PER_READ)) {
      const keys = ids.map((id) => REPORT_PREFIX + id);
      for (const record of (await readRecords(this.#records, keys)).values())
        for (const [subject, series] of decode<Report>(record)?.series ?? []) this.#sort(subject, series, additions);
    }
    for (const keys of chunksOf([...additions.keys()], RECORDS_PER_READ)) {
      const archives = await readRecords(this.#records, keys);
      const write = async (key: string): Promise<void> => {
        const { values } = this.#context;
        const archive = decode<Archive>(archives.get(key));
        if (archive !== undefined && archive.round >= number) return;
        const series = additions.get(key)!;
        if (archive !== undefined) series.load(values, archive, (minute) => minute);
        const value = encode({ round: number, ...series.stored(values) });
        // After a conflict, another process has written the same.
        await this.#records.put(key, value, archives.get(key)?.revision ?? 0n);
      };
      await readEach(keys, write, WRITES_AT_ONCE);
    }
  }

  /** Adds the points of a report to the `additions` for their archives. */
  #sort(subject: string, stored: StoredSeries, additions: Map<string, Series>): void {
    const minutes = stored.parts.flatMap(([, points]) => points.map(([minute]) => minute));
    for (const tier of TIERS)
      for (const first of new Set(minutes.map((minute) => startOf(minute, tier.archive)))) {
        if (first < keptFrom(tier, this.#nowMs)) continue;
        const series = additions.getOrInsertComputed(archivesOf(tier, first) + subject, () => new Series());
        series.load(this.#context.values, stored, (minute) =>
          startOf(minute, tier.archive) === first ? startOf(minute, tier.point) : undefined,
        );
      }
  }

  async #deleteOld(): Promise<void> {
    for (const tier of TIERS) await this.#deleteBefore(tier.prefix, archivesOf(tier, keptFrom(tier, this.#nowMs)));
    await this.#deleteBefore(COUNTING_PREFIX, countingKeyOf(minuteOf(this.#nowMs)));
    await this.#deleteBefore(BRIEF_PREFIX, briefKeyOf(minuteOf(this.#nowMs - HOUR_MS)));
  }

  async #deleteBefore(prefix: string, end: string): Promise<void> {
    for (let hasMore = true; hasMore;) {
      const page = await this.#records.list(prefix, { from: prefix, limit: DELETIONS_PER_REQUEST });
      const old = page.filter(({ key }) => key < end);
      await this.#delete(old);
      hasMore = old.length === DELETIONS_PER_REQUEST;
    }
  }

  async #delete(listed: readonly Listed[]): Promise<void> {
    const records = this.#records;
    if (records.deleteEach === undefined)
      await readEach(listed, ({ key, revision }) => records.put(key, undefined, revision), WRITES_AT_ONCE);
    else for (const some of chunksOf(listed, DELETIONS_PER_REQUEST)) await records.deleteEach(some);
  }
}
