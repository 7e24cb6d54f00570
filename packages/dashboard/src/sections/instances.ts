/** The processes that are alive, and what each runs. */
import {
  attach,
  isInternalQueue,
  listProcesses,
  listsTasks,
  type ProcessInfo,
  type ProcessTask,
  queueOfWorkflow,
} from '@quorate/engines/internal';
import type { Section, Shared } from '../section.ts';
import type { Link, Params, Table, Value, View } from '../views.ts';
import { pageOf } from './paging.ts';
import { findNames } from './search.ts';
import { serverTime } from './server-time.ts';
import { badge, count, errorExcerpt, group, link, notice, time } from './values.ts';

const TITLE = 'Instances';
/** How much of its work the list shows for each process. */
const SUMMARY_MAX = 8;
const WORKFLOW_PREFIX = queueOfWorkflow('');

export const processesOf = (shared: Shared): Promise<ProcessInfo[]> => listProcesses(attach(shared, 'dashboard'));

export const processLink = ({ id, host = 'process', pid }: ProcessInfo): Link =>
  link(`${host}:${pid ?? id.slice(0, 6)}`, { section: 'instances', instance: id });

/** An instance reports every 30 seconds, and stays listed for 90 after it has crashed. */
const OVERDUE_MS = 35_000;

/** @param nowMs The time on the backend's clock. An in-process backend gets no regular reports. */
export function lastReport({ backend }: Shared, seenAt: Date, nowMs: number): Value {
  const isOverdue = backend.isInProcess !== true && nowMs - Number(seenAt) > OVERDUE_MS;
  return isOverdue ? group(time(seenAt), badge('Not reporting', 'bad')) : time(seenAt);
}

export const instancesSection: Section = {
  id: 'instances',
  title: TITLE,
  async view(shared, params) {
    const processes = await processesOf(shared);
    const nowMs = await serverTime(shared);
    const reportOf = ({ seenAt }: ProcessInfo): Value => lastReport(shared, seenAt, nowMs);
    if (params['instance'] === undefined)
      return { title: TITLE, blocks: [processesTable(processes, reportOf, params)] };
    const process = processes.find(({ id }) => id === params['instance']);
    if (process !== undefined) return processView(process, reportOf(process), params);
    const blocks = [notice('This instance has stopped, or has not reported for 90 seconds.', 'neutral')];
    return { title: params['instance'], trail: [link(TITLE, {})], blocks };
  },
  searches: { covered: 'Part of a host and process id' },
  async find(shared, term) {
    const names = (await processesOf(shared)).map((process) => processLink(process).text);
    return findNames(names, term, 'Instance', (search) => ({ search }));
  },
};

interface Work {
  readonly type: string;
  readonly link: Link;
  readonly versions?: readonly number[] | undefined;
  readonly running?: number;
  readonly concurrentMax?: number;
  readonly error?: string | undefined;
}

function workOfTask({ kind, name, part = '', version, failure }: ProcessTask): Work {
  const [type, text, to]: [string, string, Params] = (
    {
      cron: ['Cron job', name, { section: 'cron', job: name }],
      schedules: ['Schedules', name.replace(WORKFLOW_PREFIX, ''), { section: 'schedules' }],
      consumer: ['Consumer', `${name}: ${part}`, { section: 'streams', stream: name, group: part }],
      relay: ['Outbox relay', name, { section: 'outboxes', outbox: name }],
      actors: ['Actor type', part, { section: 'actors', group: name, type: part }],
      lock: ['Lock', name, { section: 'locks', search: name }],
    } satisfies Record<ProcessTask['kind'], [string, string, Params]>
  )[kind];
  return { type, link: link(text, to), versions: version === undefined ? undefined : [version], error: failure?.error };
}

function workOf({ workers, tasks }: ProcessInfo): Work[] {
  const ofWorkers = workers.flatMap(({ queue, versions, running, concurrentMax }): Work[] => {
    const load = { versions, running, concurrentMax };
    const workflow = queue.slice(WORKFLOW_PREFIX.length);
    if (queue.startsWith(WORKFLOW_PREFIX))
      return [{ type: 'Workflow', link: link(workflow, { section: 'workflows', workflow }), ...load }];
    return isInternalQueue(queue) ? [] : [{ type: 'Queue', link: link(queue, { section: 'queues', queue }), ...load }];
  });
  return [...ofWorkers, ...tasks.map(workOfTask)];
}

const versionsOf = ({ versions = [] }: Work): string =>
  versions
    .toSorted((a, b) => b - a)
    .map((version) => `v${version}`)
    .join(', ');

function processesTable(
  processes: readonly ProcessInfo[],
  reportOf: (process: ProcessInfo) => Value,
  params: Params,
): Table {
  const { items, footer } = pageOf(processes, params, (process) => [
    processLink(process).text,
    ...workOf(process).map((work) => work.link.text),
  ]);
  return {
    kind: 'table',
    title: 'Reported in the last 90 seconds',
    search: 'Search by host or by what it runs',
    columns: ['Instance', 'Runs', 'Running jobs and runs', 'Started', 'Last report'],
    rows: items.map((process) => {
      const work = workOf(process);
      const summary = work.slice(0, SUMMARY_MAX).map((each) => `${each.link.text} ${versionsOf(each)}`.trim());
      if (work.length > SUMMARY_MAX) summary.push(`and ${work.length - SUMMARY_MAX} more`);
      const isFailing = work.some(({ error }) => error !== undefined);
      return {
        id: process.id,
        cells: [
          isFailing ? group(processLink(process), badge('Failing', 'bad')) : processLink(process),
          summary.join(', '),
          count(work.reduce((sum, { running = 0 }) => sum + running, 0)),
          time(process.startedAt),
          reportOf(process),
        ],
      };
    }),
    empty: {
      title: 'No instance has reported',
      hint: 'A process appears here while it runs workers, consumers, cron jobs, relays or actors, or holds a lock.',
    },
    ...footer,
  };
}

function processView(process: ProcessInfo, report: Value, params: Params): View {
  const { items, footer } = pageOf(workOf(process), params, (work) => [work.type, work.link.text]);
  const table: Table = {
    kind: 'table',
    title: process.hasMoreTasks ? 'Part of what it runs' : 'What it runs',
    search: 'Search by name or type',
    columns: ['Name', 'Type', 'Versions', 'Running', 'Concurrency', 'Error'],
    rows: items.map((work, index) => ({
      id: String(index),
      cells: [
        work.link,
        work.type,
        versionsOf(work) || null,
        count(work.running),
        count(work.concurrentMax),
        errorExcerpt(work.error),
      ],
    })),
    empty: { title: 'Nothing' },
    ...footer,
  };
  const facts = [
    ['Started', time(process.startedAt)],
    ['Last report', report],
  ] as const;
  return { title: processLink(process).text, trail: [link(TITLE, {})], blocks: [{ kind: 'facts', facts }, table] };
}

/** Returns the processes that run a task, or undefined if some processes may run it without reporting it. */
export async function processesRunning(
  shared: Shared,
  isWanted: (task: ProcessTask) => boolean,
): Promise<ProcessInfo[] | undefined> {
  const processes = await processesOf(shared);
  const found = processes.filter(({ tasks }) => tasks.some(isWanted));
  const isComplete = listsTasks(attach(shared, 'dashboard')) && !processes.some(({ hasMoreTasks }) => hasMoreTasks);
  return found.length > 0 || isComplete ? found : undefined;
}
