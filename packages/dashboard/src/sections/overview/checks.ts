/** What the first page looks for in each feature. */
import type { JobStatus, QueueStatus } from '@quorate/engines';
import { byName, type ClusterStatus, healthProblem, nameOf } from '../../cluster/status.ts';
import type { Shared } from '../../section.ts';
import type { Params } from '../../views.ts';
import { counted } from '../values.ts';

/** The state of one queue, workflow, consumer group, cron job or member. */
export interface Finding {
  readonly name: string;
  /** The view with the details. */
  readonly to: Params;
  readonly state: string;
  /** What it adds to the figure of its check. */
  readonly count: number;
  /** What needs an operator. */
  readonly fault?: string | false | undefined;
  /** What needs one if it lasts. */
  readonly warning?: string | false | undefined;
}

export interface Check {
  readonly section: string;
  /** What a finding is about. */
  readonly noun: string;
  /** The label of the figure. Checks with the same label are added up. */
  readonly figure: string;
  run(shared: Shared): Promise<readonly Finding[]>;
}

/** Counting takes time in proportion to the result, so it stops here. */
export const COUNT_MAX = 1000;
const SAGAS_MAX = 50;
/** Longer than the timeout of a status request, or a member that hangs would be judged by its last response. */
const MEMBER_WAIT_MS = 1500;
/** Work that has been due for this long suggests that its workers are missing or overloaded. */
const LATE_MINUTES = 5;
const LATE_MS = LATE_MINUTES * 60_000;
const LATE = `for over ${LATE_MINUTES} minutes`;

const capped = (count: number): string =>
  `${Math.min(count, COUNT_MAX).toLocaleString('en')}${count > COUNT_MAX ? '+' : ''}`;

const some = (count: number, noun: string): string | false =>
  count > 0 && `${capped(count)} ${noun}${count === 1 ? '' : 's'}`;

const tally = (counts: Readonly<Record<string, number>>): string =>
  Object.entries(counts)
    .map(([state, count]) => `${capped(count)} ${state}`)
    .join(', ');

/** A workflow keeps its runs in a queue, and has a check of its own. */
const isPlainQueue = ({ name }: QueueStatus): boolean => !name.startsWith('workflow/');

export const FEATURE_CHECKS: readonly Check[] = [
  {
    ...{ section: 'queues', noun: 'Queue', figure: 'Dead letters' },
    run: async (shared) =>
      (await shared.queues({ limit: COUNT_MAX + 1 }))
        .filter(isPlainQueue)
        .map(({ name, dead, waiting, running, completed, ...queue }) => ({
          name,
          to: { queue: name, ...(dead > 0 && { state: 'dead' }) },
          state: `${queue.isPaused ? 'Paused: ' : ''}${tally({ waiting, running, completed })}`,
          count: dead,
          fault: some(dead, 'dead letter'),
          warning: !queue.isPaused && (queue.oldestWaitingMs ?? 0) > LATE_MS && `A job has waited ${LATE}`,
        })),
  },
  {
    ...{ section: 'outboxes', noun: 'Outbox', figure: 'Dead letters' },
    run: async (shared) =>
      (await shared.outboxes()).map(({ name, waiting: pending, parked }) => ({
        ...{ name, to: { outbox: name }, state: tally({ pending }) },
        ...{ count: parked, fault: some(parked, 'dead letter') },
      })),
  },
  {
    ...{ section: 'workflows', noun: 'Workflow', figure: 'Stuck runs' },
    run: async (shared) =>
      (await shared.workflows({ limit: COUNT_MAX + 1 })).map(
        ({ name, stuck, queued, running, waiting, completed }) => ({
          ...{ name, to: { workflow: name }, state: tally({ queued, running, waiting, completed }) },
          ...{ count: stuck, fault: some(stuck, 'stuck run') },
        }),
      ),
  },
  {
    ...{ section: 'sagas', noun: 'Saga', figure: 'Stuck runs' },
    // Stuck sagas are listed first.
    run: async (shared) =>
      (await shared.openSagas(undefined, { limit: SAGAS_MAX }))
        .filter(({ state, isStalled }) => state === 'stuck' || isStalled)
        .map(({ name, id, state, why }) => ({
          ...{ name: `${name}: ${id}`, to: { saga: name, id }, state: why ?? 'Unfinished' },
          ...(state === 'stuck' ? { count: 1, fault: 'Stuck' } : { count: 0, warning: 'Stalled' }),
        })),
  },
  {
    ...{ section: 'streams', noun: 'Consumer group', figure: 'Consumer lag' },
    run: async (shared) =>
      (await shared.streams()).flatMap(({ name: stream, groups }) =>
        groups.map(({ name: group, position, lag, lagMs, stopped }) => ({
          name: `${stream}: ${group}`,
          to: { stream, group },
          state: `At position ${position.toLocaleString('en')}, ${counted(lag, 'event')} behind`,
          count: lag,
          fault: some(stopped, 'stopped partition'),
          warning: lagMs > LATE_MS && `An event has waited ${LATE}`,
        })),
      ),
  },
  {
    ...{ section: 'cron', noun: 'Cron job', figure: 'Failing cron jobs' },
    run: async (shared) => (await shared.cronJobs()).map(cronFinding),
  },
];

function cronFinding({ name, runs, nextRunAt, isPaused, isStalled }: JobStatus): Finding {
  // A job that always fails is still failing while its next run is in progress.
  const last = runs.find(({ outcome, error }) => outcome === 'done' || error !== undefined);
  const hasFailed = last !== undefined && last.outcome !== 'done';
  const fault = !isPaused && (isStalled ? 'Stalled' : hasFailed && 'The last run failed');
  const isOverdue = runs[0]?.outcome !== 'running' && Date.now() - Number(nextRunAt) > LATE_MS;
  const outcome = last === undefined ? 'No finished run yet' : hasFailed ? last.error! : 'The last run succeeded';
  const warning = isOverdue && `Overdue ${LATE}`;
  return { name, to: { job: name }, state: isPaused ? 'Paused' : outcome, count: fault ? 1 : 0, fault, warning };
}

export const membersCheck = (read: (waitMs: number) => Promise<ClusterStatus>): Check => ({
  ...{ section: 'members', noun: 'Member', figure: 'Unhealthy members' },
  async run() {
    const status = await read(MEMBER_WAIT_MS);
    // A member is not unreachable while its first response is still on the way.
    const known = status.members.filter(({ said, problem }) => said !== null || problem !== null);
    const isLeaderless = status.leaderId === null && known.length === status.members.length;
    return known.toSorted(byName).map((member) => {
      const alarm = status.alarms.find(({ memberId }) => memberId === member.id)?.alarm;
      const problems = member.health?.stores.flatMap((store) => store.problems) ?? [];
      const fault =
        healthProblem(member, status) ??
        (alarm && `Alarm: ${alarm}`) ??
        (isLeaderless ? 'No leader' : problems.find(({ severity }) => severity !== 'warning')?.message);
      const state =
        member.problem ?? `${member.said!.role.replace(/^./, (c) => c.toUpperCase())} at ${member.peerAddress}`;
      return { name: nameOf(member), to: {}, state, count: fault ? 1 : 0, fault, warning: problems[0]?.message };
    });
  },
});
