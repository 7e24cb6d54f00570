import type { Coordinator, ListOptions, ScheduleInfo, Schedules } from '@quorate/engines';
import { toJsonText } from '@quorate/engines/internal';
import { InvalidArgumentError, Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { wholeNumber } from '../support/arguments.ts';
import { columns } from '../support/columns.ts';
import { jsonOf } from '../support/input.ts';
import { writeError } from '../support/output.ts';
import { type Action, type Listing, type ListingFlags, listed } from './engine-command.ts';
import { tagOption } from './run-filters.ts';

const LIMIT_DEFAULT = 100;
const PAGE_MAX = 1000;
const OWNER = '<queue/NAME | workflow/NAME>';

type Shared = Coordinator<never>;

interface Owner {
  readonly schedules: Schedules;
}

function ownerOf(shared: Shared, owner: string, time: ListOptions): Owner {
  const [, kind, name] = /^(queue|workflow)\/(.+)$/s.exec(owner) ?? [];
  if (name === undefined) throw new SettingsError(`expected queue/NAME or workflow/NAME, not ${owner}`);
  if (kind === 'queue') return { schedules: shared.admin.queue(name, time).schedules };
  return { schedules: shared.admin.workflow(name, time).schedules };
}

const timesOf = ({ cron, timeZone = 'UTC', everyMs }: Omit<ScheduleInfo, 'input'>): string =>
  cron === undefined ? `every ${everyMs} ms` : `${cron} ${timeZone}`;

const outcomeOf = ({ last }: Pick<ScheduleInfo, 'last'>): string | undefined =>
  last?.outcome === 'started' && last.failure !== undefined ? 'failed' : last?.outcome;

async function listOwners(shared: Shared, time: ListOptions): ReturnType<Listing['ask']> {
  return listed(['NAME', 'ACTIVE', 'OVERDUE'], await shared.schedules(time), ({ kind, name, active, overdueMs }) => [
    `${kind}/${name}`,
    active,
    overdueMs < 1000 ? undefined : `${Math.floor(overdueMs / 1000)} s`,
  ]);
}

async function listSchedules({ schedules }: Owner, flags: ListingFlags): ReturnType<Listing['ask']> {
  const { limit = LIMIT_DEFAULT, idPrefix: prefix } = flags;
  const found: Omit<ScheduleInfo, 'input'>[] = [];
  let cursor: string | undefined;
  do {
    const page = await schedules.list({
      prefix: prefix ?? '',
      cursor,
      limit: Math.min(limit - found.length, PAGE_MAX),
    });
    // Leave out the application's values, which may be confidential.
    for (const { input: _input, ...schedule } of page.schedules) found.push(schedule);
    cursor = page.next;
  } while (cursor !== undefined && found.length < limit);
  if (cursor !== undefined) writeError(`quorate: there are more than ${limit} schedules: raise --limit\n`);
  return listed(['ID', 'SCHEDULE', 'NEXT', 'LAST', 'OUTCOME', 'ERROR'], found, (each) => [
    ...[each.id, timesOf(each), each.isPaused ? 'paused' : each.nextAt[0]],
    ...[each.last?.scheduledAt, outcomeOf(each), each.error ?? each.last?.failure],
  ]);
}

function describe(schedule: ScheduleInfo): string {
  const { last } = schedule;
  const facts = Object.entries({
    id: schedule.id,
    schedule: timesOf(schedule),
    missed: schedule.missed,
    overlap: schedule.overlap,
    key: schedule.key,
    tags: schedule.tags?.join(', '),
    input: toJsonText(schedule.input),
    next: schedule.isPaused ? 'paused' : schedule.nextAt.map((at) => at.toISOString()).join(' ') || 'never',
    last: last && `${last.scheduledAt.toISOString()} ${outcomeOf(schedule)}`,
    [last?.outcome === 'skipped' ? 'still unfinished' : 'started']: last?.id,
    error: schedule.error ?? last?.failure,
  });
  return columns(facts.flatMap(([name, text]) => (text === undefined ? [] : [[name, text]]))).trimEnd();
}

const missing = (owner: string, id: string): Error =>
  new Error(`${owner} has no schedule ${id}; quorate schedules ${owner} lists its schedules`);

async function show(schedules: Schedules, owner: string, id: string): ReturnType<Action['run']> {
  const schedule = await schedules.get(id);
  if (schedule === undefined) throw missing(owner, id);
  return { message: describe(schedule), object: { name: owner, ...schedule } };
}

const changing = (name: 'pause' | 'resume' | 'delete', description: string): Action => ({
  name,
  arguments: [OWNER, '<id>'],
  description,
  async run(shared, [owner, id], time) {
    if (!(await ownerOf(shared, owner!, time).schedules[name](id!))) throw missing(owner!, id!);
    return { message: `schedule ${id} of ${owner}: ${name}d`, object: { name: owner, id } };
  },
});

const actions: readonly Action[] = [
  {
    name: 'show',
    arguments: [OWNER, '<id>'],
    description: 'print one schedule with its input, next times and last outcome',
    run: (shared, [owner, id], time) => show(ownerOf(shared, owner!, time).schedules, owner!, id!),
  },
  {
    name: 'put',
    arguments: [OWNER, '<id>'],
    description: 'create a schedule with --cron or --every, or replace its whole definition',
    flags: ['cron', 'timeZone', 'every', 'missed', 'overlap', 'input', 'key', 'tag', 'unencoded'],
    async run(shared, [owner, id], time, flags) {
      const { cron, timeZone, every, missed, overlap, key, tag: tags } = flags;
      if ((cron === undefined) === (every === undefined)) throw new SettingsError('put needs either --cron or --every');
      const input = flags.input === undefined ? undefined : await jsonOf(flags.input);
      const { schedules } = ownerOf(shared, owner!, time);
      await schedules.put(id!, { cron, timeZone, everyMs: every && every * 1000, missed, overlap, key, tags, input });
      return show(schedules, owner!, id!);
    },
  },
  {
    name: 'run',
    arguments: [OWNER, '<id>'],
    description: 'start a run or job now, without changing the times of the schedule',
    async run(shared, [owner, id], time) {
      const started = await ownerOf(shared, owner!, time).schedules.runNow(id!);
      if (started === undefined) throw missing(owner!, id!);
      return { message: `schedule ${id} of ${owner}: started ${started}`, object: { name: owner, id, started } };
    },
  },
  changing('pause', 'stop a schedule until it is resumed'),
  changing('resume', 'undo pause'),
  changing('delete', 'delete a schedule; what it has started continues'),
];

function seconds(text: string): number {
  const value = Number(text);
  if (value >= 0.001 && Number.isFinite(value)) return value;
  throw new InvalidArgumentError('expected a number of seconds, at least 0.001.');
}

export const schedules: Listing = {
  name: 'schedules',
  description: 'list the stored schedules of queues and workflows, or show, put, run, pause, resume or delete one',
  argument: ['owner', 'list the schedules of this queue/NAME or workflow/NAME, without their inputs'],
  examples: [
    'quorate schedules --engine postgres://app@db.example/shop',
    'quorate schedules workflow/reports --id-prefix acme/',
    `quorate schedules put workflow/reports acme/daily --cron '0 7 * * *' --input '{"tenant":"acme"}'`,
    'quorate schedules pause queue/emails digest',
  ],
  options: () => [
    new Option('--id-prefix <text>', 'list only the schedules whose ids start with this'),
    new Option('--limit <count>', `the most schedules to list (default: ${LIMIT_DEFAULT})`).argParser(wholeNumber(1)),
    new Option('--cron <expression>', 'the times, such as "0 7 * * *"'),
    new Option('--time-zone <name>', 'the IANA time zone of --cron (default: UTC)'),
    new Option('--every <seconds>', 'an interval in place of --cron').argParser(seconds),
    new Option('--missed <which>', 'the missed times to make up (default: last)').choices(['last', 'all', 'none']),
    new Option('--overlap <rule>', 'while the previous run is unfinished (default: skip)').choices(['skip', 'allow']),
    new Option('--input <json>', 'the input of each run, or the payload of each job'),
    new Option('--key <key>', 'the key of each run or job'),
    tagOption('a tag of each run (repeatable)'),
    new Option('--unencoded', 'store the input in plain text, although the application uses a codec'),
  ],
  flags: ['idPrefix'],
  actions,
  ask: (shared, owner, time, flags) =>
    owner === undefined ? listOwners(shared, time) : listSchedules(ownerOf(shared, owner, time), flags),
};
