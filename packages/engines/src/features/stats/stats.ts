/** Implements `stats()`. */
import type { Names } from '@quorate/patterns/base';
import type { Context } from '../../runtime/context.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { checkAbove, checkName } from '../../runtime/validation/arguments.ts';
import { checkTime, type PointInTime } from '../../runtime/validation/times.ts';
import { ENCODED_TEXT } from '../../runtime/values/codec.ts';
import { type ExampleSource, findExamples } from './examples.ts';
import { type Period, readSeries } from './reading.ts';
import { OTHER_ERRORS, PARTS_MAX, type Part, Series, sumOf, Tally } from './series.ts';
import { HOURS, keptFrom, MINUTE_MS, MINUTES, minuteOf, type Subject, startOf } from './storage.ts';
import type {
  AllStatsOptions,
  NamedStats,
  Stats,
  StatsError,
  StatsFigures,
  StatsKind,
  StatsOptions,
  StatsPoint,
} from './types.ts';

export const STATS_OPTIONS: Names<StatsOptions> = { since: true, until: true, intervalMs: true };

const KINDS: readonly StatsKind[] = ['queue', 'stream', 'workflow'];
const HOUR_MS = 3_600_000;
const ERRORS_MAX = 50;
const ENCODED_ERRORS = 'encoded';

const timeOf = (what: string, time: PointInTime | undefined): number | undefined =>
  time === undefined ? undefined : checkTime(what, time);

export async function periodOf({ serverClock }: Context<unknown>, options: StatsOptions): Promise<Period> {
  const { intervalMs } = options;
  const [since, until] = [timeOf('since', options.since), timeOf('until', options.until)];
  if (since !== undefined && until !== undefined && since > until) throw invalid('since must not be later than until');
  if (intervalMs !== undefined && checkAbove('intervalMs', intervalMs, 0) % MINUTE_MS !== 0)
    throw invalid(`intervalMs must be a multiple of 60,000, not ${intervalMs}`);
  await serverClock.refresh();
  const nowMs = serverClock.now();
  const untilMs = Math.min(until ?? Number.POSITIVE_INFINITY, (minuteOf(nowMs) + 1) * MINUTE_MS);
  const first = minuteOf(since ?? Math.ceil(untilMs / MINUTE_MS) * MINUTE_MS - HOUR_MS);
  const hasMinutes = Math.max(0, first) >= keptFrom(MINUTES, nowMs);
  const interval = intervalMs === undefined ? (hasMinutes ? MINUTES : HOURS).point : intervalMs / MINUTE_MS;
  const tier = interval % HOURS.point === 0 ? HOURS : MINUTES;
  if (tier === MINUTES && !hasMinutes)
    throw invalid(`minutes are kept for two days: for earlier times, intervalMs must be a multiple of 3,600,000`);
  const from = startOf(Math.max(first, keptFrom(tier, nowMs)), tier.point);
  const to = Math.ceil(untilMs / MINUTE_MS / tier.point) * tier.point;
  return { tier, from, to: Math.max(from, to), interval };
}

export const partOf = (what: string, name: string | undefined): Part =>
  name === undefined ? null : checkName(name, what);

/** @param part Selects a step name or a consumer group. */
export async function statsOf(
  context: Context<unknown>,
  subject: Subject,
  options: StatsOptions,
  timeoutMs: number,
  source: ExampleSource,
  part: Part = null,
): Promise<Stats> {
  const period = await periodOf(context, options);
  const found = await readSeries(context, { subject }, period, timeoutMs);
  const series = found.get(subject) ?? new Series();
  const stats = viewOf(series, period, part);
  const wanted = stats.errors.flatMap((error) => {
    const group = series.groups.get(error.id);
    return group === undefined ? [] : [{ ...error, jobId: group.jobId }];
  });
  const examples = await findExamples(wanted, source);
  const withExample = (error: StatsError): StatsError => {
    const example = examples.get(error.id);
    return example === undefined
      ? error
      : { ...error, example: { ...(error.part && { part: error.part }), ...example } };
  };
  return { ...stats, errors: stats.errors.map(withExample) };
}

export async function allStats(context: Context<unknown>, options: AllStatsOptions = {}): Promise<NamedStats[]> {
  const timeoutMs = checkAbove('timeoutMs', options.timeoutMs ?? REQUEST_TIMEOUT_MS, 0);
  if (options.kind !== undefined && !KINDS.includes(options.kind))
    throw invalid(`kind must be queue, workflow or stream, not ${shown(options.kind)}`);
  const period = await periodOf(context, options);
  const found = await readSeries(context, { prefix: options.kind ? `${options.kind}/` : '' }, period, timeoutMs);
  return [...found.keys()].sort().map((subject) => {
    const kind = subject.slice(0, subject.indexOf('/')) as StatsKind;
    return { kind, name: subject.slice(kind.length + 1), ...viewOf(found.get(subject)!, period, null) };
  });
}

function viewOf(all: Series, { from, to, interval }: Period, part: Part): Stats {
  const isLarge = all.groups.size > ERRORS_MAX || all.parts.size > PARTS_MAX + 1;
  const series = isLarge ? all.limited(part === null ? PARTS_MAX : Number.POSITIVE_INFINITY, ERRORS_MAX) : all;
  const tallies = series.parts.get(part) ?? new Map<number, Tally>();
  const points: StatsPoint[] = [];
  const empty = figuresOf(new Tally());
  for (let minute = startOf(from, interval); from < to && minute < to; minute += interval) {
    const tally = tallies.get(minute);
    points.push({ at: new Date(minute * MINUTE_MS), ...(tally === undefined ? empty : figuresOf(tally)) });
  }
  const total = sumOf(tallies.values());
  const names = part === null ? [...series.parts.keys()].filter((name) => name !== null).sort() : [];
  return {
    since: new Date(from * MINUTE_MS),
    until: new Date(to * MINUTE_MS),
    intervalMs: interval * MINUTE_MS,
    points,
    total: figuresOf(total),
    errors: errorsOf(series, total, part),
    parts: names.map((name) => ({ name, ...figuresOf(sumOf(series.parts.get(name)!.values())) })),
  };
}

const figuresOf = (tally: Tally): StatsFigures => ({
  added: tally.added,
  completed: tally.completed,
  retried: tally.count('retried'),
  failed: tally.count('failed'),
  backlog: tally.backlog,
  wait: tally.wait.summary,
  run: tally.run.summary,
});

/** Lists the errors of one of the series' tallies, the most frequent first. */
export function errorsOf({ groups }: Series, tally: Tally, part: Part): StatsError[] {
  const idOf = (key: string): string => (key === OTHER_ERRORS || groups.get(key) ? key : ENCODED_ERRORS);
  const errors = Array.from(new Tally().add(tally, idOf).errors, ([id, { retried, failed, firstMs, lastMs }]) => {
    const counts = { count: retried + failed, retried, failed, firstAt: new Date(firstMs), lastAt: new Date(lastMs) };
    const group = groups.get(id);
    if (group === undefined) {
      const message = id === OTHER_ERRORS ? 'other errors' : ENCODED_TEXT;
      return { id, name: 'Error', facts: {}, message, ...counts };
    }
    const { name, facts, message } = group;
    const latest = part ?? group.part;
    return { id, name, facts, message, ...(latest !== undefined && { part: latest }), ...counts };
  });
  return errors.sort((a, b) => b.count - a.count || b.lastAt.getTime() - a.lastAt.getTime());
}
