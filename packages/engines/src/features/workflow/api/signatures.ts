/** The signatures of the public methods of workflows. */

import { ANY, Defined, FILTER, INTERNAL, rejects, throws } from '@quorate/patterns/base';
import { type ExposedClass, exposedClass } from '../../../runtime/validation/arguments.ts';
import { inSteps } from '../../../runtime/validation/in-steps.ts';
import { TRIGGER_OPTIONS } from '../../queue/producer/triggers.ts';
import { PAGE_OPTIONS, RESULT_OPTIONS } from '../../queue/signatures.ts';
import { JOB_OPTIONS } from '../../queue-jobs/job-options.ts';
import { SCHEDULES } from '../../schedule/signatures.ts';
import { STATS_OPTIONS } from '../../stats/stats.ts';
import { SIGNAL_OPTIONS } from '../definition/options.ts';
import { AdminWorkflow } from './admin-workflow.ts';
import { WorkflowClient } from './client.ts';
import { WorkflowRuns } from './runs.ts';
import { Workflow } from './workflow.ts';

const START = { ...JOB_OPTIONS.start, deadlineMs: true, tags: true, tx: true } as const;
const CONDITIONS = {
  key: FILTER,
  tag: FILTER,
  idPrefix: FILTER,
  errorGroup: FILTER,
} as const;
const SELECTION = {
  ...CONDITIONS,
  state: FILTER,
  since: FILTER,
  until: FILTER,
  finishedSince: FILTER,
  finishedUntil: FILTER,
} as const;
/** A filter form sends an empty state or time as undefined. Unlike a missing key or tag, that exposes no other tenant. */
const LISTING = {
  ...CONDITIONS,
  state: true,
  since: true,
  until: true,
  finishedSince: true,
  finishedUntil: true,
} as const;
const CHOICES = { afterUndone: true, calls: true, outOfOrder: true } as const;
const REDRIVE = { ...CHOICES, fromStep: true, state: true } as const;
const SIGNAL_VALUE = new Defined('the value of the signal');

const RUNS: ExposedClass = exposedClass<WorkflowRuns>(
  WorkflowRuns,
  'workflow',
  {
    signal: rejects(ANY, ANY, SIGNAL_VALUE, { ...SIGNAL_OPTIONS, tx: true }),
    signalWithin: INTERNAL,
    request: inSteps(rejects(ANY, ANY, SIGNAL_VALUE, { dedupeKey: true, whenUsed: true, ...RESULT_OPTIONS })),
    result: rejects(ANY, RESULT_OPTIONS),
    get: rejects(ANY),
    output: throws(ANY, { after: true, follow: true, signal: true }),
    list: rejects(ANY, PAGE_OPTIONS),
    find: rejects({ ...LISTING, ...PAGE_OPTIONS, orderBy: true, reverse: true }),
    counts: rejects({ ...LISTING, limit: true }),
    stats: rejects({ ...STATS_OPTIONS, step: FILTER }),
    cancel: inSteps(rejects(ANY)),
    cancelAll: inSteps(rejects(SELECTION)),
    terminate: inSteps(rejects(ANY)),
    redrive: inSteps(rejects(ANY, REDRIVE)),
    redrivePlan: rejects(ANY, REDRIVE),
    redriveAll: inSteps(rejects(SELECTION, { ...CHOICES, onSkipped: true })),
    delete: inSteps(rejects(ANY)),
  },
  SCHEDULES,
);

export const WORKFLOW: ExposedClass = exposedClass<Omit<Workflow, keyof WorkflowRuns>>(
  Workflow,
  'workflow',
  {
    start: rejects(ANY, ANY, START),
    startVersion: INTERNAL,
    triggerOf: INTERNAL,
    startWithin: INTERNAL,
    work: throws({ concurrentMax: true, ttlMs: true, pollMs: true, keepMs: true, signal: true }),
    on: throws(ANY, ANY, TRIGGER_OPTIONS),
    history: rejects(ANY),
    replay: rejects(new Defined('runs')),
  },
  RUNS,
);

export const WORKFLOW_CLIENT: ExposedClass = exposedClass<Omit<WorkflowClient, keyof WorkflowRuns>>(
  WorkflowClient,
  'workflow',
  { start: rejects(ANY, ANY, START), startWithin: INTERNAL, on: throws(ANY, ANY, TRIGGER_OPTIONS) },
  RUNS,
);

export const ADMIN_WORKFLOW: ExposedClass = exposedClass<Pick<AdminWorkflow, 'start'>>(
  AdminWorkflow,
  'workflow',
  {
    start: rejects(ANY, ANY, START),
  },
  RUNS,
);
