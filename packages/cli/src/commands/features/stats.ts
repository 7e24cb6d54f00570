/** `quorate stats`, which prints the history of queues, workflows and streams. */

import type { Coordinator, ListOptions, Stats, StatsFigures, StatsOptions } from '@quorate/engines';
import { describeErrorGroup } from '@quorate/engines/internal';
import { definedOnly } from '@quorate/patterns/base';
import { InvalidArgumentError, Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { type Listing, type ListingFlags, listed, tableOf } from './engine-command.ts';
import { durationOf, pastTime } from './run-filters.ts';

const FIGURES = ['ADDED', 'COMPLETED', 'RETRIED', 'FAILED', 'BACKLOG', 'WAIT P95', 'RUN P50', 'RUN P95'];
const NAME = 'queue/NAME, workflow/NAME or stream/NAME';

function shownMs(ms: number | undefined): string | undefined {
  if (ms === undefined) return undefined;
  return ms < 1000 ? `${Number(ms.toPrecision(3))} ms` : `${(ms / 1000).toFixed(1)} s`;
}

const cellsOf = ({ added, completed, retried, failed, backlog, wait, run }: StatsFigures) => [
  ...[added, completed, retried, failed, backlog],
  ...[wait?.p95Ms, run?.p50Ms, run?.p95Ms].map(shownMs),
];

function interval(text: string): number {
  const ms = durationOf(text);
  if (ms === undefined) throw new InvalidArgumentError('expected a duration such as 5m, 1h or 1d.');
  return ms;
}

const periodOf = ({ since, until, interval }: ListingFlags): StatsOptions =>
  definedOnly({ since, until, intervalMs: interval });

function statsOf(
  { admin }: Coordinator<never>,
  subject: string,
  time: ListOptions,
  flags: ListingFlags,
): Promise<Stats> {
  const [, kind, name] = /^(queue|workflow|stream)\/(.+)$/s.exec(subject) ?? [];
  const { step, group } = flags;
  if (name === undefined) throw new SettingsError(`expected ${NAME}, not ${subject}`);
  if (step !== undefined && kind !== 'workflow') throw new SettingsError('--step applies only to a workflow');
  if (group !== undefined && kind !== 'stream') throw new SettingsError('--group applies only to a stream');
  if (kind === 'workflow') return admin.workflow(name, time).stats(definedOnly({ ...periodOf(flags), step }));
  if (kind === 'stream') return admin.stream(name, time).stats(definedOnly({ ...periodOf(flags), group }));
  return admin.queue(name, time).stats(periodOf(flags));
}

function printed(table: ReturnType<typeof listed>): { message: string; object: object; objects: readonly object[] } {
  return { message: tableOf(table).trimEnd(), object: {}, objects: table.objects };
}

export const stats: Listing = {
  name: 'stats',
  description: 'print the totals of all queues, workflows and streams for a period, or the history of one',
  argument: ['name', NAME],
  examples: [
    'quorate stats --engine postgres://app@db.example/shop',
    'quorate stats queue/emails --since 7d --interval 1d',
    'quorate stats errors workflow/orders --since 24h',
  ],
  options: () => [
    new Option('--since <time>', 'the start of the period, as a time or an age such as 24h (default: 1h)').argParser(
      pastTime,
    ),
    new Option('--until <time>', 'its end, as a time or an age (default: now)').argParser(pastTime),
    new Option('--interval <duration>', 'the time that one line covers, such as 5m or 1d').argParser(interval),
    new Option('--step <name>', 'only the steps of a workflow that have this name'),
    new Option('--group <group>', 'only this consumer group of a stream'),
  ],
  flags: ['interval', 'step', 'group'],
  actions: [
    {
      name: 'errors',
      arguments: ['<name>'],
      description:
        'list its groups of errors, the most frequent first; --error-group of queues and workflows takes one',
      flags: ['step', 'group'],
      async run(shared, [subject], time, flags) {
        const { errors } = await statsOf(shared, subject!, time, flags);
        const head = ['GROUP', 'RETRIED', 'FAILED', 'FIRST', 'LAST', 'EXAMPLE', 'ERROR'];
        return printed(
          listed(head, errors, (each) => [
            ...[each.id, each.retried, each.failed, each.firstAt, each.lastAt, each.example?.id],
            describeErrorGroup(each),
          ]),
        );
      },
    },
    {
      name: 'parts',
      arguments: ['<name>'],
      description: 'list the totals of each step name of a workflow, or each group of a stream',
      async run(shared, [subject], time, flags) {
        const { parts } = await statsOf(shared, subject!, time, flags);
        return printed(listed(['NAME', ...FIGURES], parts, (part) => [part.name, ...cellsOf(part)]));
      },
    },
  ],
  async ask(shared, subject, time, flags) {
    if (subject !== undefined) {
      const { points } = await statsOf(shared, subject, time, flags);
      return listed(['TIME', ...FIGURES], points, (point) => [point.at, ...cellsOf(point)]);
    }
    const all = await shared.admin.stats({ ...periodOf(flags), ...time });
    const totals = all.map(({ kind, name, total }) => ({ kind, name, ...total }));
    return listed(['NAME', ...FIGURES], totals, (each) => [`${each.kind}/${each.name}`, ...cellsOf(each)]);
  },
};
