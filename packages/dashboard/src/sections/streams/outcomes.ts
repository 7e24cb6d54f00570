/** What has become of an event in each group of its stream. Nothing is stored per event, so it is all derived. */
import type { QueueJobInfo, Stream, StreamEvent, StreamGroupStatus, WorkflowRunSummary } from '@quorate/engines';
import { actionIdOf, actionQueueOf, queueOfWorkflow } from '@quorate/engines/internal';
import type { Shared } from '../../section.ts';
import type { Badge, Params, Row, Table, Value } from '../../views.ts';
import { pageBy, SEARCH_MS_MAX } from '../paging.ts';
import { stateBadge } from '../queues/jobs.ts';
import { badge, counted, errorExcerpt, group as groupOf, link } from '../values.ts';
import { badgeOf } from '../workflows/states.ts';
import { groupBadges } from './group.ts';
import { eventLink, type SelectedStream } from './selection.ts';

/** A trigger may return several actions for an event. This many are looked up. */
const ACTIONS_MAX = 10;
const SEARCH_BATCH = 200;
const GROUP_ROWS = 10;

interface Outcome {
  readonly state: Badge;
  readonly details: readonly Value[];
}

interface Subject {
  readonly shared: Shared;
  readonly stream: Stream;
  readonly group: StreamGroupStatus;
  readonly event: StreamEvent;
  /** When searches for the event's runs and dead letters must end. */
  readonly deadline: number;
}

export async function outcomesTable(
  shared: Shared,
  { stream, status }: SelectedStream,
  event: StreamEvent,
  params: Params,
): Promise<Table> {
  const { items, footer } = pageBy('groups', status.groups, params, GROUP_ROWS);
  const rows: Row[] = [];
  // One at a time, because the pool is the application's.
  for (const group of items) {
    const deadline = performance.now() + (2 * SEARCH_MS_MAX) / items.length;
    const { state, details } = await outcomeOf({ shared, stream, group, event, deadline });
    const name = groupOf(link(group.name, { stream: stream.name, group: group.name }), ...groupBadges(group));
    rows.push({
      id: group.name,
      cells: [name, state, details.length > 1 ? groupOf(...details) : (details[0] ?? null)],
    });
  }
  return {
    kind: 'table',
    title: 'What has become of it',
    isSummary: true,
    columns: ['Group', 'Outcome', 'Details'],
    rows,
    empty: { title: 'No group or trigger reads this stream' },
    ...footer,
  };
}

async function outcomeOf(subject: Subject): Promise<Outcome> {
  const { stream, group, event } = subject;
  const { position, state, failures, error } = group.partitions[event.partition]!;
  if (event.position > position) {
    if (state === 'behind')
      return {
        state: badge('Blocked', 'bad'),
        details: ['Retention has deleted earlier events that the group has not handled.'],
      };
    if (state !== 'stopped' && failures === 0)
      return { state: badge('Pending', 'neutral'), details: group.paused ? ['The group is paused.'] : [] };
    const tone = state === 'stopped' ? 'bad' : 'warning';
    if (event.position === position + 1)
      return {
        state: badge(state === 'stopped' ? 'Has stopped its partition' : 'Retrying', tone),
        details: [errorExcerpt(error)],
      };
    return {
      state: badge('Blocked', tone),
      details: ['Behind the failing', eventLink(stream.name, position + 1, `event ${position + 1}`)],
    };
  }
  const letter = await deadLetterOf(subject);
  if (letter !== undefined) {
    const to = { stream: stream.name, group: group.name, show: 'dead', event: String(letter.position) };
    return { state: { ...badge('Dead letter', 'bad'), to }, details: [errorExcerpt(letter.failure?.error)] };
  }
  // This group only wakes runs. They read the stream themselves, also before its start.
  if (group.owner?.role === 'waits')
    return { state: badge('Handled', 'good'), details: ['Runs that wait for its key can receive it.'] };
  const effects = group.owner?.role === 'trigger' ? await effectsOf(subject) : { found: [] };
  if (effects.refused !== undefined) return { state: badge('Action failed', 'bad'), details: effects.found };
  // A seek moves the start, so the group may have handled an earlier event before that.
  if (effects.found.length === 0 && event.position < (group.startPosition ?? 0))
    return {
      state: badge('Before its start', 'warning'),
      details: [
        `The group starts at position ${group.startPosition}. If a seek has moved it there, it may have handled this event before.`,
      ],
    };
  if (effects.found.length === 0 && (await mayHaveBeenSkipped(subject)))
    return {
      state: badge('Handled or skipped', 'neutral'),
      details: [
        'Its partition has had a failure since. If that was this event, its dead letter has been deleted.',
        ...(effects.none === undefined ? [] : [effects.none]),
      ],
    };
  return {
    state: badge('Handled', 'good'),
    details: effects.found.length > 0 || effects.none === undefined ? effects.found : [effects.none],
  };
}

/** A partition keeps the time of its last failure, and dead letters are deleted oldest first. */
async function mayHaveBeenSkipped({ stream, group, event }: Subject): Promise<boolean> {
  const { errorAt } = group.partitions[event.partition]!;
  if (errorAt === undefined || errorAt < event.time) return false;
  const [oldest] = (await stream.deadLetters(group.name).browse({ limit: 1 })).events;
  return oldest?.failure === undefined || (oldest.position > 1 && oldest.failure.position > event.position);
}

/** A dead letter has the key of its event, and is appended after it. */
async function deadLetterOf({ stream, group, event }: Subject): Promise<StreamEvent | undefined> {
  const letters = stream.deadLetters(group.name);
  let from: number | Date | undefined = event.time;
  while (from !== undefined) {
    const { events, next } = await letters.browse({ key: event.key, from, limit: SEARCH_BATCH });
    const letter = events.find(({ id, failure }) => id === event.id && failure?.position === event.position);
    if (letter !== undefined) return letter;
    from = next;
  }
  return undefined;
}

interface Effects {
  /** Links to the runs, jobs and stored actions. */
  readonly found: readonly Value[];
  /** The first action that was refused. */
  readonly refused?: QueueJobInfo | undefined;
  /** What it means if nothing was found. */
  readonly none?: string;
}

async function effectsOf(subject: Subject): Promise<Effects> {
  const { shared, stream, group, event } = subject;
  const { kind, name } = group.owner!;
  const actionQueue = actionQueueOf(kind === 'queue' ? name : queueOfWorkflow(name));
  const ids = Array.from({ length: ACTIONS_MAX }, (_, index) => actionIdOf(stream.name, group.name, event, index));
  const jobsIn = async (queue: string): Promise<QueueJobInfo[]> =>
    (await Promise.all(ids.map((id) => shared.queue(queue).get(id)))).filter((job) => job !== undefined);
  const actions = (await jobsIn(actionQueue)).filter(({ state }) => state !== 'completed');
  const refused = actions.find(({ state }) => state === 'dead');
  const ofActions = actions.flatMap(({ id, state, error }) => {
    const to = { section: 'queues', queue: actionQueue, job: id };
    return state === 'dead'
      ? [link('Open the action', to), errorExcerpt(error)]
      : [link('An action waits for its run', to)];
  });
  if (kind === 'queue') {
    const jobs = (await jobsIn(name)).flatMap((job) => [
      'Added',
      link(job.id, { section: 'queues', queue: name, job: job.id }),
      stateBadge(job),
    ]);
    const none = 'No job is known. The trigger has returned none or has chosen its id, or the job is no longer kept.';
    return { found: [...jobs, ...ofActions], refused, none };
  }
  const { runs, searched, isComplete } = await startedRuns(subject, name);
  const ofRuns = runs.flatMap((run) => [
    'Started',
    link(run.id, { section: 'workflows', workflow: name, run: run.id }),
    badgeOf(run),
  ]);
  const none = isComplete
    ? 'It has started no run that is still kept. The trigger may have returned no action, a signal, a cancellation or an id that was in use.'
    : `It has started none of the first ${counted(searched, 'run')} after it. Later runs were not searched.`;
  return { found: [...ofRuns, ...ofActions], refused, none };
}

/** No index has the event of a run, so it reads the runs that have started since the event, earliest first. */
async function startedRuns({ shared, stream, event, deadline }: Subject, name: string) {
  const workflow = shared.admin.workflow(name);
  const isOwn = <Run extends WorkflowRunSummary>(run: Run | undefined): run is Run =>
    run?.trigger?.stream === stream.name && run.trigger.position === event.position;
  let runs: WorkflowRunSummary[] = [];
  let searched = 0;
  let cursor: string | undefined;
  do {
    const page = await workflow.find({
      since: event.time,
      reverse: true,
      cursor,
      limit: SEARCH_BATCH,
      valueMaxBytes: 0,
    });
    runs = page.runs.filter(isOwn).slice(0, ACTIONS_MAX);
    searched += page.runs.length;
    cursor = page.next;
  } while (runs.length === 0 && cursor !== undefined && performance.now() < deadline);
  // Most runs are named after their event. That finds one that has started long after it, or has replaced an older run.
  for (const id of [event.key, event.id]) if (runs.length === 0) runs = [await workflow.get(id)].filter(isOwn);
  return { runs, searched, isComplete: cursor === undefined };
}
