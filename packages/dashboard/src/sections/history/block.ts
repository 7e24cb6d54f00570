/** The stored statistics of a queue, a workflow, a step or a consumer group, for the period that the user selects. */
import type { Stats, StatsError, StatsFigures, StatsOptions } from '@quorate/engines';
import { describeErrorGroup } from '@quorate/engines/internal';
import type { Block, History, Link, Params, Table, Value } from '../../views.ts';
import { oneOf } from '../inputs.ts';
import { pageBy } from '../paging.ts';
import { count, duration, errorExcerpt, link, time } from '../values.ts';
import { chartsOf, type Wording } from './charts.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

const PERIODS = {
  hour: { label: 'Hour', lengthMs: HOUR_MS, intervalMs: MINUTE_MS, interval: 'minute' },
  day: { label: 'Day', lengthMs: DAY_MS, intervalMs: 15 * MINUTE_MS, interval: '15 minutes' },
  week: { label: 'Week', lengthMs: 7 * DAY_MS, intervalMs: HOUR_MS, interval: 'hour' },
  month: { label: 'Month', lengthMs: 30 * DAY_MS, intervalMs: 6 * HOUR_MS, interval: '6 hours' },
} as const;
const PERIOD_NAMES = Object.keys(PERIODS) as readonly (keyof typeof PERIODS)[];

const ERRORS_TITLE = 'Errors, most frequent first';
const ERROR_ROWS = 5;
const PART_ROWS = 10;
/** These groups stand for many different errors, so no search finds their items. */
const MIXED_GROUPS = ['other', 'encoded'];

export interface HistorySource extends Wording {
  read(options: StatsOptions): Promise<Stats>;
  readonly title?: string;
  readonly back?: Link;
  /** The view of the jobs, runs or events that have had an error. */
  itemsWith(error: StatsError): Params | undefined;
  /** The view of one job or run, by its id. */
  item?(id: string): Params;
  /** Lists the steps or groups, each with a link to its own history. */
  readonly parts?: { readonly noun: string; to(name: string): Params };
}

/** @param nowMs The time on the backend's clock. */
export async function historyBlock(source: HistorySource, nowMs: number, params: Params): Promise<History> {
  const period = oneOf(params, 'period', PERIOD_NAMES, 'hour');
  const { lengthMs, intervalMs, interval } = PERIODS[period];
  // A first interval that began before the period would look like a drop.
  const since = new Date((Math.floor((nowMs - lengthMs) / intervalMs) + 1) * intervalMs);
  const stats = await source.read({ since, intervalMs });
  const { section: _section, api: _api, errors: _errors, parts: _parts, ...here } = params;
  return {
    kind: 'history',
    title: source.title ?? 'History',
    back: source.back,
    periods: PERIOD_NAMES.map((each) => ({
      label: PERIODS[each].label,
      to: { ...here, period: each },
      isSelected: each === period,
    })),
    startMs: Number(stats.points[0]?.at ?? since),
    intervalMs,
    charts: hasFigures(stats.total) ? chartsOf(stats, source, interval) : [],
    tables: [...errorsTable(stats, source, params), ...partsTable(stats, source, params)],
  };
}

/** Returns the parameter `period`, so that a link to another history keeps it. */
export const periodIn = ({ period }: Params): Params => (period === undefined ? {} : { period });

/**
 * Orders the history and the list of a queue or workflow. A user who has asked for certain items gets their list before
 * the charts. The errors come first, unless the list is that of one of them.
 */
export function aroundList(history: History, list: Table, params: Params): Block[] {
  if ('error' in params) return [list, history];
  const errors = history.tables.filter(({ title }) => title === ERRORS_TITLE);
  const others = { ...history, tables: history.tables.filter((table) => !errors.includes(table)) };
  const isListFirst = ['state', 'key', 'search'].some((name) => name in params);
  return [...errors, ...(isListFirst ? [list, others] : [others, list])];
}

export const hasFigures = ({ added, completed, retried, failed, backlog, wait }: StatsFigures): boolean =>
  added + completed + retried + failed > 0 || (backlog ?? wait) !== undefined;

function errorsTable({ errors }: Stats, source: HistorySource, params: Params): Table[] {
  if (errors.length === 0) return [];
  const { items, footer } = pageBy('errors', errors, params, ERROR_ROWS);
  const columns: readonly (readonly [string, (error: StatsError) => Value])[] = [
    [
      'Error',
      (error) => {
        const text = describeErrorGroup(error);
        const to = MIXED_GROUPS.includes(error.id) ? undefined : source.itemsWith(error);
        return to === undefined ? text : link(text, { ...to, ...periodIn(params) });
      },
    ],
    [source.parts?.noun ?? '', ({ part }) => (source.parts && part) ?? null],
    ['Retried', ({ retried }) => count(retried, 'warning')],
    ['Failed', ({ failed }) => count(failed, 'bad')],
    ['First', ({ firstAt }) => time(firstAt)],
    ['Last', ({ lastAt }) => time(lastAt)],
    ['Example', ({ example, message }) => (example?.message === message ? null : errorExcerpt(example?.message))],
    [
      'In',
      ({ example }) =>
        example === undefined || !source.item ? null : { ...link(example.id, source.item(example.id)), isCode: true },
    ],
  ];
  const shown = columns.filter(([, cellOf]) => items.some((error) => cellOf(error) !== null));
  return [
    {
      kind: 'table',
      title: ERRORS_TITLE,
      columns: shown.map(([title]) => title),
      rows: items.map((error) => ({ id: error.id, cells: shown.map(([, cellOf]) => cellOf(error)) })),
      empty: { title: 'No errors' },
      ...footer,
    },
  ];
}

function partsTable(stats: Stats, { parts }: HistorySource, params: Params): Table[] {
  if (parts === undefined || stats.parts.length === 0) return [];
  const { items, footer } = pageBy('parts', stats.parts, params, PART_ROWS);
  return [
    {
      kind: 'table',
      title: `By ${parts.noun.toLowerCase()}`,
      columns: [parts.noun, 'Completed', 'Retried', 'Failed', 'Median run time', '95th percentile'],
      rows: items.map(({ name, completed, retried, failed, run }) => ({
        id: name,
        cells: [
          link(name, { ...parts.to(name), ...periodIn(params) }),
          count(completed),
          count(retried, 'warning'),
          count(failed, 'bad'),
          duration(run?.p50Ms),
          duration(run?.p95Ms),
        ],
      })),
      empty: { title: 'None' },
      ...footer,
    },
  ];
}
