/** Reads the figures of a period from the archives, the reports that have not been merged, and this process. */
import type { RecordStore } from '../../ports/record-store.ts';
import { readEach } from '../../runtime/async/read-each.ts';
import { readRecords } from '../../runtime/async/read-records.ts';
import type { Context } from '../../runtime/context.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { Recorder } from './recorder.ts';
import { Series, type StoredSeries } from './series.ts';
import {
  type Archive,
  archivesOf,
  decode,
  NO_ROUND,
  namesUnder,
  REPORT_PREFIX,
  type Report,
  ROUND_KEY,
  type Round,
  repeatsIn,
  type Subject,
  startOf,
  type Tier,
} from './storage.ts';

/** A read is repeated if a round of merging has begun meanwhile, which happens every two minutes at most. */
const READS_MAX = 4;
const LISTS_AT_ONCE = 4;

/** In minutes since the Unix epoch. `from` and `to` are multiples of the tier's points, and `to` is exclusive. */
export interface Period {
  readonly tier: Tier;
  readonly from: number;
  readonly to: number;
  readonly interval: number;
}

/** One subject, or all whose kind and name start with a prefix. */
export type Selection = { readonly subject: Subject } | { readonly prefix: string };

/** The result has a series for each subject that was active in the period, with a tally for each interval. */
export async function readSeries(
  context: Context<unknown>,
  selection: Selection,
  period: Period,
  timeoutMs: number,
): Promise<Map<Subject, Series>> {
  const records = withTimeouts(context.env, context.backend.records, timeoutMs);
  const recorder = context.state(Recorder);
  const readRound = async (): Promise<Round> => decode<Round>(await records.get(ROUND_KEY)) ?? NO_ROUND;
  const isWanted = (subject: Subject): boolean =>
    'subject' in selection ? subject === selection.subject : subject.startsWith(selection.prefix);
  await recorder.confirm(isWanted);
  for (let [reads, round] = [1, await readRound()]; ; reads++) {
    const [epoch, open, reports] = [recorder.epoch, recorder.openReports(isWanted), new Map(recorder.unsent)];
    // Reports are deleted after they have been merged, so they must be read before the archives.
    const keys = (await namesUnder(records, REPORT_PREFIX)).map((id) => REPORT_PREFIX + id);
    for (const [key, record] of await readRecords(records, keys))
      reports.set(key.slice(REPORT_PREFIX.length), decode<Report>(record) ?? { series: [] });
    const archives = await readArchives(records, selection, period);
    const before = round;
    round = await readRound();
    if ((round.number !== before.number || epoch !== recorder.epoch) && reads < READS_MAX) continue;

    const { tier, from, to, interval } = period;
    const found = new Map<Subject, Series>();
    const load = (subject: Subject, stored: StoredSeries, isMerged?: (minute: number) => boolean): void => {
      const series = found.getOrInsertComputed(subject, () => new Series());
      series.load(context.values, stored, (minute) =>
        minute < from || minute >= to || isMerged?.(minute) ? undefined : startOf(minute, interval),
      );
    };
    for (const { subject, archive } of archives.values()) load(subject, archive);
    const [isRepeat, inRound] = [repeatsIn(round), new Set(round.reports)];
    for (const [id, { series }] of reports)
      for (const [subject, stored] of isRepeat(id) ? [] : series.filter(([each]) => isWanted(each))) {
        const roundOf = (minute: number): number =>
          archives.get(archivesOf(tier, minute) + subject)?.archive.round ?? 0;
        load(subject, stored, inRound.has(id) ? (minute) => roundOf(minute) >= round.number : undefined);
      }
    for (const { series } of open) for (const [subject, stored] of series) load(subject, stored);
    return new Map([...found].filter(([, series]) => series.parts.size > 0));
  }
}

async function readArchives(
  records: RecordStore,
  selection: Selection,
  { tier, from, to }: Period,
): Promise<Map<string, { readonly subject: Subject; readonly archive: Archive }>> {
  const prefixes: string[] = [];
  for (let minute = startOf(from, tier.archive); minute < to; minute += tier.archive)
    prefixes.push(archivesOf(tier, minute));
  const subjectsUnder = async (start: string): Promise<Subject[]> =>
    'subject' in selection
      ? [selection.subject]
      : (await namesUnder(records, start + selection.prefix)).map((rest) => (selection.prefix + rest) as Subject);
  const listed = await readEach(prefixes, subjectsUnder, LISTS_AT_ONCE);
  const subjects = new Map(listed.flatMap((each, at) => each.map((subject) => [prefixes[at] + subject, subject])));
  const found = new Map<string, { subject: Subject; archive: Archive }>();
  for (const [key, record] of await readRecords(records, [...subjects.keys()])) {
    const archive = decode<Archive>(record);
    if (archive !== undefined) found.set(key, { subject: subjects.get(key)!, archive });
  }
  return found;
}
