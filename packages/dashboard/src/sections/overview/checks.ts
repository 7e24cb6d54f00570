/** Adapts the checks of the features to the first page, and adds that of a cluster's members. */
import type { Problem } from '@quorate/engines';
import {
  actionQueueOf,
  checksFor,
  INTAKE_PREFIX,
  type Inspection,
  queueOfWorkflow,
  signalQueueOf,
  tally,
} from '@quorate/engines/internal';
import { byName, type ClusterStatus, healthProblem, isUnreachable, nameOf } from '../../cluster/status.ts';
import type { Shared } from '../../section.ts';
import type { Params, Value } from '../../views.ts';
import { group, link } from '../values.ts';
import { keptOf } from './kept.ts';

/** A problem of a feature, or of a member. */
export interface Symptom extends Pick<Problem, 'severity' | 'count' | 'isCapped' | 'message' | 'error'> {
  readonly kind: Problem['kind'] | 'unhealthy';
  /** The view in which it can be resolved. */
  readonly to: Params;
  /** How many of the counted items that view lists, if some are gone. */
  readonly kept?: number | undefined;
}

/** The state of one queue, workflow, consumer group, cron job or member. */
export interface Finding {
  readonly name: string;
  readonly to: Params;
  readonly state: Value;
  readonly symptoms: readonly Symptom[];
}

export interface Check {
  readonly section: string;
  /** What a finding is about. */
  readonly noun: string;
  run(inspection: Inspection): Promise<readonly Finding[]>;
}

interface Place extends Pick<Check, 'section' | 'noun'> {
  to(name: string, part: string, kind?: Problem['kind']): Params;
}

const JOB_STATES: Partial<Record<Problem['kind'], string>> = { 'dead-letters': 'dead', failing: 'delayed' };
const RUN_STATES: Partial<Record<Problem['kind'], string>> = {
  stuck: 'stuck',
  failed: 'failed',
  failing: 'waiting',
  late: 'queued',
  paused: 'queued',
};

const schedulesWith = (kind: Problem['kind'] | undefined): Params => (kind === 'failing' ? { show: 'failed' } : {});

const PLACES: Readonly<Record<Problem['feature'], Place>> = {
  queue: {
    section: 'queues',
    noun: 'Queue',
    to(queue, part, kind) {
      if (part === 'schedules') return { section: 'schedules', queue, ...schedulesWith(kind) };
      if (part === 'intake') return { queue: INTAKE_PREFIX + queue };
      if (part === 'actions') return { queue: actionQueueOf(queue) };
      return { queue, ...(kind && JOB_STATES[kind] && { state: JOB_STATES[kind] }) };
    },
  },
  workflow: {
    section: 'workflows',
    noun: 'Workflow',
    to(workflow, part, kind) {
      if (part === 'schedules') return { section: 'schedules', workflow, ...schedulesWith(kind) };
      if (part === 'intake') return { section: 'queues', queue: signalQueueOf(workflow) };
      if (part === 'actions') return { section: 'queues', queue: actionQueueOf(queueOfWorkflow(workflow)) };
      return { workflow, ...(kind && RUN_STATES[kind] && { state: RUN_STATES[kind] }) };
    },
  },
  stream: {
    section: 'streams',
    noun: 'Consumer group',
    to: (stream, group, kind) => ({ stream, group, ...(kind === 'dead-letters' && { show: 'dead' }) }),
  },
  outbox: { section: 'outboxes', noun: 'Outbox', to: (outbox) => ({ outbox }) },
  saga: { section: 'sagas', noun: 'Saga', to: (saga) => ({ saga }) },
  cron: { section: 'cron', noun: 'Cron job', to: (job) => ({ job }) },
  actors: { section: 'actors', noun: 'Actor type', to: (group, type) => ({ group, type }) },
  lock: { section: 'locks', noun: 'Lock', to: () => ({}) },
  cluster: { section: 'members', noun: 'Store', to: () => ({}) },
};

/** Links each number of a summary to what it counts. */
function linkedState(state: string, counts: Readonly<Record<string, number>> | undefined, to: Params): Value {
  if (counts === undefined) return link(state, to);
  const links = Object.entries(counts).map(([name, count], index, all) => {
    const text = `${tally({ [name]: count })}${index < all.length - 1 ? ',' : ''}`;
    return count === 0 ? text : link(text, { ...to, state: name });
  });
  const prefix = state.replace(tally(counts), '').trim();
  return prefix === '' ? group(...links) : group(prefix, ...links);
}

export const featureChecks = (shared: Shared): Check[] =>
  checksFor(shared.backend).map(({ feature, run }) => {
    const { section, noun, to } = PLACES[feature];
    return {
      section,
      noun,
      async run(inspection) {
        const findings: Finding[] = [];
        for (const { name, part, state, counts, symptoms } of await run(inspection)) {
          const linked: Symptom[] = [];
          for (const symptom of symptoms)
            linked.push({ ...symptom, ...(await keptOf(shared, symptom, to(name, part ?? '', symptom.kind))) });
          const place = to(name, part ?? '');
          findings.push({
            name: part === undefined ? name : `${name}: ${part}`,
            to: place,
            state: state === '' ? null : linkedState(state, counts, { section, ...place }),
            symptoms: linked,
          });
        }
        return findings;
      },
    };
  });

/** Longer than the timeout of a status request, or a member that hangs would be judged by its last response. */
const MEMBER_WAIT_MS = 1500;

export const membersCheck = (read: (waitMs: number) => Promise<ClusterStatus>): Check => ({
  section: 'members',
  noun: 'Member',
  async run() {
    const status = await read(MEMBER_WAIT_MS);
    // A member is not unreachable while its first response is still on the way.
    const known = status.members.filter(({ said, problem }) => said !== null || problem !== null);
    const isLeaderless = status.leaderId === null && known.length === status.members.length;
    return known.toSorted(byName).map((member) => {
      const alarm = status.alarms.find(({ memberId }) => memberId === member.id)?.alarm;
      // A range without a leader is listed once, by the check of the cluster. A missing replica is the fault of the
      // member that is unreachable, although the others report it.
      const problems = (member.health?.stores.flatMap((store) => store.problems) ?? []).filter(
        ({ code, severity }) =>
          !(code === 'no-leader' && severity === 'alarm') &&
          !(code === 'under-replicated' && known.some(isUnreachable)),
      );
      const fault =
        healthProblem(member, status) ??
        (alarm && `Alarm: ${alarm}`) ??
        (isLeaderless ? 'No leader' : problems.find(({ severity }) => severity !== 'warning')?.message);
      const state =
        member.problem ?? `${member.said!.role.replace(/^./, (c) => c.toUpperCase())} at ${member.peerAddress}`;
      const message = fault ?? problems[0]?.message;
      const severity = fault === undefined ? 'warning' : 'error';
      const symptoms: Symptom[] =
        message === undefined ? [] : [{ kind: 'unhealthy', severity, count: 1, message, to: {} }];
      return { name: nameOf(member), to: {}, state, symptoms };
    });
  },
});
