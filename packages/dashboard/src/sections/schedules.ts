/** The stored schedules of queues and workflows. */

import { createHash } from 'node:crypto';
import { EngineError, type ScheduleInfo, type ScheduleOutcome, type Schedules } from '@quorate/engines';
import {
  attach,
  queueOfWorkflow,
  type Resumption,
  scheduleOfStarted,
  scheduleResumption,
  toJsonText,
} from '@quorate/engines/internal';
import {
  changedSince,
  conflict,
  expectSeen,
  type Matches,
  notFound,
  required,
  type Section,
  type Shared,
} from '../section.ts';
import type { Action, Badge, Fact, Params, Table, Value, View } from '../views.ts';
import { oneOf } from './inputs.ts';
import { cursorFooter, matches, PAGE_ROWS, pageOf, SEARCH_MS_MAX, searchFooter } from './paging.ts';
import { expectResumption, previewResumption } from './resumption.ts';
import { scheduleText } from './schedule-text.ts';
import { findInEach, MATCHES_MAX } from './search.ts';
import {
  badge,
  capped,
  counted,
  duration,
  errorBlock,
  errorExcerpt,
  exactTime,
  group,
  jsonBlock,
  link,
  time,
} from './values.ts';

const TITLE = 'Schedules';
const COUNT_MAX = 10_000;
const ID_MAX_BYTES = 256;
const SEARCH_BATCH = 100;

const OUTCOMES: Readonly<Record<ScheduleOutcome['outcome'], Badge>> = {
  started: badge('Started', 'good'),
  skipped: badge('Skipped: still running', 'warning'),
  missed: badge('Missed', 'warning'),
};

const outcomeOf = ({ outcome, failure }: ScheduleOutcome): Badge =>
  outcome === 'started' && failure !== undefined ? badge('Failed', 'bad') : OUTCOMES[outcome];

interface Owner {
  readonly kind: 'queue' | 'workflow';
  readonly name: string;
}

const ownerIn = (params: Params): Owner =>
  params['workflow'] === undefined
    ? { kind: 'queue', name: required(params, 'queue') }
    : { kind: 'workflow', name: params['workflow'] };

const paramsOf = ({ kind, name }: Owner): Params => ({ [kind]: name });

const schedulesOf = ({ admin }: Shared, { kind, name }: Owner): Schedules => admin[kind](name).schedules;

/** Changes with the definition and the pause, but not when the schedule starts something. */
function seenOf({ nextAt: _next, last: _last, error: _error, ...definition }: ScheduleInfo): string {
  return createHash('sha256').update(toJsonText(definition)).digest('hex').slice(0, 16);
}

async function resumptionOf(shared: Shared, params: Params): Promise<Resumption> {
  const { kind, name } = ownerIn(params);
  const queue = kind === 'queue' ? name : queueOfWorkflow(name);
  const resumption = await scheduleResumption(attach(shared, 'dashboard'), queue, required(params, 'schedule'));
  if (resumption === undefined) throw changedSince('The schedule', false);
  return resumption;
}

const change =
  (method: 'runNow' | 'pause' | 'resume' | 'delete', verb: string) =>
  async (shared: Shared, params: Params): Promise<string> => {
    const schedules = schedulesOf(shared, ownerIn(params));
    const id = required(params, 'schedule');
    const schedule = await schedules.get(id);
    expectSeen(params, schedule && seenOf(schedule), 'The schedule');
    if (method === 'resume') expectResumption(params, await resumptionOf(shared, params));
    const changing = schedules[method](id).catch((error: unknown) => {
      throw error instanceof EngineError && error.reason === 'run-unfinished' ? conflict(error.message) : error;
    });
    if (!(await changing)) throw conflict('The schedule has just been deleted.');
    return `${verb} ${id}.`;
  };

export const schedulesSection: Section = {
  id: 'schedules',
  title: TITLE,
  isSupported: ({ backend }) => backend.queues !== undefined,
  async view(shared, params) {
    if ((params['queue'] ?? params['workflow']) === undefined)
      return { title: TITLE, blocks: [await ownersTable(shared, params)] };
    const owner = ownerIn(params);
    if (params['schedule'] !== undefined) return scheduleView(shared, owner, params['schedule']);
    return { title: owner.name, trail: [link(TITLE, {})], blocks: [await schedulesTable(shared, owner, params)] };
  },
  actions: {
    run: { run: change('runNow', 'Started') },
    pause: { run: change('pause', 'Paused') },
    resume: {
      async preview(shared, params) {
        const owner = ownerIn(params);
        const schedule = await schedulesOf(shared, owner).get(required(params, 'schedule'));
        expectSeen(params, schedule && seenOf(schedule), 'The schedule');
        const noun = owner.kind === 'queue' ? 'job' : 'run';
        return previewResumption(await resumptionOf(shared, params), noun, schedule!.overlap === 'skip');
      },
      run: change('resume', 'Resumed'),
    },
    delete: { run: change('delete', 'Deleted') },
  },
  searches: { covered: 'Part of an id, or a whole key or tag', omitted: 'inputs' },
  find: async (shared, term) =>
    findInEach(await shared.schedules({ limit: 1 }), 'lists of schedules', (owner, scanMax) =>
      findSchedules(shared, owner, term, scanMax),
    ),
};

/** No index has the keys and tags of schedules, so only those of the first `scanMax` are compared. */
async function findSchedules(shared: Shared, owner: Owner, term: string, scanMax: number): Promise<Matches> {
  const all = schedulesOf(shared, owner);
  const { schedules, next } = await all.list({ limit: scanMax });
  const mayBeLater = next !== undefined && Buffer.byteLength(term) <= ID_MAX_BYTES;
  const later = mayBeLater ? (await all.list({ prefix: term, limit: MATCHES_MAX + 1 })).schedules : [];
  const isMatch = ({ id, key, tags }: ScheduleInfo): boolean =>
    id.includes(term) || key === term || tags?.includes(term) === true;
  const found = [...new Map([...schedules.filter(isMatch), ...later].map((each) => [each.id, each])).values()];
  const more: NonNullable<Matches['more']>[number][] = [];
  if (found.length > MATCHES_MAX) {
    const search = found.every(({ id }) => id.includes(term)) && { search: term };
    more.push({ text: `More schedules of ${owner.name} match`, to: { ...paramsOf(owner), ...search } });
  }
  if (next !== undefined)
    more.push({
      text: `Only the first ${schedules.length} schedules of ${owner.name} were searched by key, tag and part of the id`,
      to: { ...paramsOf(owner), search: term },
    });
  return {
    matches: found.slice(0, MATCHES_MAX).map((schedule) => ({
      type: 'Schedule',
      name: schedule.id,
      to: { ...paramsOf(owner), schedule: schedule.id },
      within: owner.name,
      at: schedule.nextAt[0],
      detail: timesOf(schedule),
    })),
    more,
  };
}

async function ownersTable(shared: Shared, params: Params): Promise<Table> {
  const { items, footer } = pageOf(await shared.schedules({ limit: COUNT_MAX + 1 }), params, ({ name }) => [name]);
  return {
    kind: 'table',
    title: 'Queues and workflows with schedules',
    search: 'Search by name',
    columns: ['Name', 'Starts', 'Active schedules', 'Overdue by'],
    rows: items.map((owner) => ({
      id: `${owner.kind} ${owner.name}`,
      cells: [
        link(owner.name, paramsOf(owner)),
        owner.kind === 'queue' ? 'Jobs' : 'Runs',
        capped(owner.active, COUNT_MAX),
        duration(owner.overdueMs || undefined),
      ],
    })),
    empty: { title: 'No schedules yet', hint: 'Create one with schedules.put() of a queue or a workflow.' },
    ...footer,
  };
}

const SHOWN = {
  '': { label: 'All', test: () => true },
  failed: { label: 'Failed', test: ({ error, last }) => (error ?? last?.failure) !== undefined },
  paused: { label: 'Paused', test: ({ isPaused }) => isPaused },
} satisfies Record<string, { readonly label: string; test(schedule: ScheduleInfo): boolean }>;

/** No index covers these conditions, so it reads the schedules in the order of their ids. */
async function listSchedules(all: Schedules, params: Params) {
  const show = oneOf(params, 'show', ['', 'failed', 'paused'], '');
  let next = params['page'];
  if (show === '' && params['search'] === undefined) {
    const page = await all.list({ cursor: next, limit: PAGE_ROWS });
    return { schedules: page.schedules, footer: cursorFooter(page.next) };
  }
  const deadline = performance.now() + SEARCH_MS_MAX;
  const schedules: ScheduleInfo[] = [];
  let searched = 0;
  do {
    const page = await all.list({ cursor: next, limit: SEARCH_BATCH });
    searched += page.schedules.length;
    const isMatch = (each: ScheduleInfo): boolean =>
      SHOWN[show].test(each) && matches(params, [each.id, each.key, ...(each.tags ?? [])]);
    schedules.push(...page.schedules.filter(isMatch));
    next = page.next;
  } while (next !== undefined && schedules.length < PAGE_ROWS && performance.now() < deadline);
  return { schedules, footer: searchFooter(counted(searched, 'schedule'), next) };
}

async function schedulesTable(shared: Shared, owner: Owner, params: Params): Promise<Table> {
  const { schedules, footer } = await listSchedules(schedulesOf(shared, owner), params);
  const options = Object.entries(SHOWN).map(([value, { label }]) => ({ value, label }));
  return {
    kind: 'table',
    title: 'Schedules',
    search: 'Search by id, key or tag',
    filters: [{ name: 'show', label: 'Show', options }],
    columns: ['Id', 'Times', 'Next', 'Last outcome', 'Error'],
    rows: schedules.map((schedule) => ({
      id: schedule.id,
      cells: [
        group(link(schedule.id, { ...paramsOf(owner), schedule: schedule.id }), ...badgesOf(schedule)),
        timesOf(schedule),
        time(schedule.nextAt[0]),
        schedule.last === undefined ? null : group(outcomeOf(schedule.last), time(schedule.last.scheduledAt)),
        errorExcerpt(schedule.error ?? schedule.last?.failure),
      ],
      actions: actionsOf(owner, schedule),
    })),
    empty: { title: params['show'] ? `No ${params['show']} schedules` : 'No schedules' },
    ...footer,
  };
}

async function scheduleView(shared: Shared, owner: Owner, id: string): Promise<View> {
  const schedule = await schedulesOf(shared, owner).get(id);
  if (schedule === undefined) throw notFound(`${owner.name} has no schedule ${id}.`);
  const { last, nextAt, isPaused } = schedule;
  const facts = [
    ['Times', timesOf(schedule)],
    ['Missed times to make up', schedule.missed],
    ['Overlap', schedule.overlap],
    ['Key', schedule.key ?? null],
    ['Last time', time(last?.scheduledAt)],
    ['Last outcome', last === undefined ? null : outcomeOf(last)],
    [
      owner.kind === 'queue' ? 'Last job' : 'Last run',
      last?.id === undefined ? null : await startedBy(shared, owner, last.id),
    ],
    ['Started so far', allStartedBy(owner, id)],
  ] as const;
  const nextTimes: Table = {
    kind: 'table',
    title: 'Next times',
    columns: ['Time', 'From now'],
    rows: nextAt.map((at) => ({ id: at.toISOString(), cells: [exactTime(at), time(at)] })),
    empty: { title: isPaused ? 'None while it is paused' : 'All its times have passed' },
  };
  return {
    title: id,
    trail: [link(TITLE, {}), link(owner.name, paramsOf(owner))],
    badges: badgesOf(schedule),
    actions: actionsOf(owner, schedule).map((action) =>
      action.name === 'delete' ? { ...action, goTo: paramsOf(owner) } : action,
    ),
    blocks: [
      { kind: 'facts', facts },
      ...errorBlock('It cannot start', schedule.error),
      ...errorBlock(owner.kind === 'queue' ? 'The last job failed' : 'The last run failed', last?.failure),
      nextTimes,
      ...jsonBlock('Input', schedule.input),
    ],
  };
}

/** Links to a run or job, with the state that it has now. */
async function startedBy({ admin }: Shared, { kind, name }: Owner, id: string): Promise<Value> {
  const to =
    kind === 'queue' ? { section: 'queues', queue: name, job: id } : { section: 'workflows', workflow: name, run: id };
  return link((await admin[kind](name).get(id))?.state ?? 'no longer kept', to);
}

/** The id of a job or run begins with that of its schedule. */
const allStartedBy = ({ kind, name }: Owner, id: string): Value =>
  kind === 'queue'
    ? link('All its jobs', { section: 'queues', queue: name, search: `${id}@` })
    : link('All its runs', { section: 'workflows', workflow: name, id: `${id}@` });

/** Links a job or run to the schedule that has started it, if that still exists. */
export async function scheduleFacts(shared: Shared, owner: Owner, startedId: string): Promise<Fact[]> {
  const { schedule } = scheduleOfStarted(startedId) ?? {};
  if (schedule === undefined || Buffer.byteLength(schedule) > ID_MAX_BYTES) return [];
  if ((await schedulesOf(shared, owner).get(schedule)) === undefined) return [];
  return [['Schedule', link(schedule, { section: 'schedules', ...paramsOf(owner), schedule })]];
}

const timesOf = (schedule: ScheduleInfo): Value => ({ kind: 'code', text: scheduleText(schedule) });

const badgesOf = ({ isPaused }: ScheduleInfo): Badge[] => (isPaused ? [badge('Paused', 'warning')] : []);

function actionsOf(owner: Owner, schedule: ScheduleInfo): Action[] {
  const params = { ...paramsOf(owner), schedule: schedule.id, seen: seenOf(schedule) };
  const confirm = `Delete the schedule ${schedule.id}? What it has started continues.`;
  return [
    { label: 'Run now', name: 'run', params, confirm: `Start ${schedule.id} now? Its times do not change.` },
    schedule.isPaused
      ? { label: 'Resume', name: 'resume', params, confirm: `Resume ${schedule.id}?`, hasPreview: true }
      : { label: 'Pause', name: 'pause', params },
    { label: 'Delete', name: 'delete', params, confirm, facts: [['Times', timesOf(schedule)]] },
  ];
}
