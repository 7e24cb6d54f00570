/** The problems that follow from the statistics of the last hour. */
import { describeErrorGroup } from '../stats/error-groups.ts';
import { type Part, type Series, sumOf, type Tally } from '../stats/series.ts';
import { errorsOf } from '../stats/stats.ts';
import { MINUTE_MS, type Subject } from '../stats/storage.ts';
import { type Inspection, type Symptom, symptom } from './check.ts';

/** This many failed attempts are not an accident, whether in a row or of one job. */
const ATTEMPTS_MIN = 5;
/** Work that has not failed again this long after its retry was due has moved on. */
const RETRYING_MINUTES = 10;
/** Failures that hold work up for less than this are what retries are for, however many jobs they hit. */
const HELD_UP_MS = 30_000;

const after = (tallies: ReadonlyMap<number, Tally>, minute: number): Tally =>
  sumOf(
    tallies
      .keys()
      .filter((each) => each > minute)
      .map((each) => tallies.get(each)!),
  );

function mainError(series: Series, tally: Tally, part: Part, outcome: 'retried' | 'failed'): string | undefined {
  const [main] = errorsOf(series, tally, part).toSorted((a, b) => b[outcome] - a[outcome]);
  return main && describeErrorGroup(main);
}

/** Whether much time lies between the first of these failures and the retry of the last. */
function isHeldUp({ errors, delayMaxMs }: Tally): boolean {
  const retried = [...errors.values()].filter((each) => each.retried > 0);
  const firstMs = Math.min(...retried.map((each) => each.firstMs));
  return Math.max(...retried.map((each) => each.lastMs)) + delayMaxMs - firstMs >= HELD_UP_MS;
}

/**
 * Reports the part of a queue, workflow or stream whose attempts keep failing. Call it only if work is unfinished.
 *
 * @param subject Follows the noun in the message, such as `of step "charge"`.
 */
function retriesOf(series: Series, part: Part, nowMinute: number, subject: string = ''): Symptom[] {
  const tallies = series.parts.get(part);
  if (tallies === undefined || !tallies.values().some(({ errors }) => errors.size > 0)) return [];
  const isPending = ([minute, tally]: readonly [number, Tally]): boolean =>
    tally.count('retried') > 0 && minute + Math.floor(tally.delayMaxMs / MINUTE_MS) > nowMinute - RETRYING_MINUTES;
  if (!tallies.entries().some(isPending)) return [];
  const lastSuccess = Math.max(...tallies.keys().filter((minute) => tallies.get(minute)!.completed > 0));
  const since = after(tallies, lastSuccess);
  const report = (severity: Symptom['severity'], tally: Tally, rest: string): Symptom[] => {
    const error = mainError(series, tally, part, 'retried');
    return symptom(severity, 'failing', tally.count('retried'), ['failed attempt', `${subject} ${rest}`.trim()], error);
  };
  if (since.count('retried') >= ATTEMPTS_MIN && isHeldUp(since)) return report('error', since, 'and no success since');
  const recent = after(tallies, nowMinute - RETRYING_MINUTES);
  const isFrequent = recent.count('retried') >= Math.max(ATTEMPTS_MIN, recent.completed + 1);
  return (isFrequent || recent.attemptMax >= ATTEMPTS_MIN) && isHeldUp(recent)
    ? report('warning', recent, `in ${RETRYING_MINUTES} minutes`)
    : [];
}

const minuteNow = async (inspection: Inspection): Promise<number> => Math.floor((await inspection.now()) / MINUTE_MS);

/** For a queue, or with `group` for a consumer group. */
export async function retries(inspection: Inspection, subject: Subject, group: Part = null): Promise<Symptom[]> {
  const series = (await inspection.lastHour()).get(subject);
  return series === undefined ? [] : retriesOf(series, group, await minuteNow(inspection));
}

/** Reports the worst step, since the success of the others says nothing about it. */
export async function stepRetries(inspection: Inspection, workflow: string): Promise<Symptom[]> {
  const series = (await inspection.lastHour()).get(`workflow/${workflow}`);
  if (series === undefined) return [];
  const now = await minuteNow(inspection);
  const steps = [...series.parts.keys()].filter((step) => step !== null);
  const found = steps.flatMap((step) => retriesOf(series, step, now, `of step ${JSON.stringify(step)}`));
  // Runs are also retried outside their steps, as when a codec fails.
  const retriedOf = (part: Part): number => sumOf(series.parts.get(part)?.values() ?? []).count('retried');
  const isOutside = series.groups.size > 0 && retriedOf(null) > steps.reduce((sum, step) => sum + retriedOf(step), 0);
  if (found.length === 0 && isOutside) return retriesOf(series, null, now);
  return found
    .sort((a, b) => Number(a.severity === 'warning') - Number(b.severity === 'warning') || b.count - a.count)
    .slice(0, 1);
}

/** Reports the failures of the last hour whose jobs or runs are not kept for that long. */
export async function discardedFailures(inspection: Inspection, subject: Subject): Promise<Symptom[]> {
  const series = (await inspection.lastHour()).get(subject);
  const tallies = [...(series?.parts.get(null)?.values() ?? [])];
  if (!tallies.some(({ discarded }) => discarded > 0)) return [];
  const total = sumOf(tallies);
  const error = mainError(series!, total, null, 'failed');
  const [severity, rest] =
    total.completed > 0 ? (['warning', 'in the last hour'] as const) : (['error', 'and no recent success'] as const);
  const since = new Date(Math.min(...series!.parts.get(null)!.keys()) * MINUTE_MS);
  const [kind, noun] = subject.startsWith('queue/')
    ? (['dead-letters', 'dead letter'] as const)
    : (['failed', 'failed run'] as const);
  return symptom(severity, kind, total.discarded, [noun, rest], error).map((each) => ({ ...each, since }));
}

/** Lists the queues or workflows that were active in the last hour. */
export const activeNames = async (inspection: Inspection, kind: 'queue' | 'workflow'): Promise<string[]> =>
  [...(await inspection.lastHour()).keys()]
    .filter((each) => each.startsWith(`${kind}/`))
    .map((each) => each.slice(kind.length + 1));

/** Of the failures that are kept and those that the statistics have counted, returns the more complete report. */
export const largerOf = (kept: Symptom[], discarded: Symptom[]): Symptom[] =>
  (discarded[0]?.count ?? 0) > (kept[0]?.count ?? 0) ? discarded : kept;
