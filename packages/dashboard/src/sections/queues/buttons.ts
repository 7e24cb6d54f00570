/** The buttons of jobs, in all their forms. */
import type { QueueJobInfo, QueueJobState } from '@quorate/engines';
import { isIntakeQueue } from '@quorate/engines/internal';
import type { Action, Params } from '../../views.ts';
import { buttonOf, type Wording } from '../bulk.ts';
import { conditionFacts, conditionsIn } from '../filters.ts';
import { seenOf } from './actions.ts';
import { filtersOf } from './filter.ts';
import { STATES } from './states.ts';

const REDRIVE: Wording = { name: 'redrive', label: 'Redrive', question: (jobs) => `Run ${jobs} again?` };
const RUN: Wording = {
  name: 'run',
  label: 'Run now',
  listLabel: 'Run all now',
  question: (jobs) => `Run ${jobs} now?`,
};
const DELETE: Wording = { name: 'delete', label: 'Delete', question: (jobs) => `Delete ${jobs} permanently?` };
const DELAY: Wording = { name: 'delay', label: 'Delay an hour', question: (jobs) => `Delay ${jobs} by an hour?` };
const PRIORITISE: Wording = {
  name: 'prioritise',
  label: 'Highest priority',
  question: (jobs) => `Start ${jobs} before the others?`,
};
const CANCEL: Wording = {
  name: 'cancel',
  label: 'Cancel',
  question: (jobs) => `Cancel ${jobs}? A cancelled job cannot be run again.`,
};

const BY_STATE: Readonly<Record<QueueJobState, readonly Wording[]>> = {
  waiting: [CANCEL],
  delayed: [RUN, CANCEL],
  running: [CANCEL],
  completed: [DELETE],
  dead: [REDRIVE, DELETE],
  cancelled: [DELETE],
};

function jobButton(wording: Wording, queue: string, job: QueueJobInfo): Action {
  const button = buttonOf(wording, 'one', `job ${job.id}`, { queue, job: job.id, seen: seenOf(job) });
  // In a dialog, a plain "Cancel" would seem to close it.
  if (wording === CANCEL) return { ...button, label: 'Cancel job' };
  return wording === DELETE ? { ...button, goTo: { queue, state: job.state } } : button;
}

export const rowButtons = (queue: string, job: QueueJobInfo): Action[] =>
  BY_STATE[job.state].filter((wording) => wording !== DELETE).map((wording) => jobButton(wording, queue, job));

/** The view of one job has room for more buttons than its row. */
export function jobButtons(queue: string, job: QueueJobInfo, atMs: number): Action[] {
  const { state, key } = job;
  const wordings = [...BY_STATE[state], ...(state === 'waiting' || state === 'delayed' ? [PRIORITISE, DELAY] : [])];
  // Quorate itself schedules the messages of an intake.
  const offered = isIntakeQueue(queue) ? wordings.filter((each) => each === REDRIVE || each === DELETE) : wordings;
  const buttons = offered.map((wording) => jobButton(wording, queue, job));
  if (state !== 'dead' || key === undefined) return buttons;
  const [ofKey] = listButtons(queue, state, atMs, { key });
  return buttons.toSpliced(1, 0, { ...ofKey!, label: 'Redrive its key' });
}

export const selectionButtons = (queue: string, state: QueueJobState): Action[] =>
  BY_STATE[state].map((wording) => buttonOf(wording, 'selection', 'the selected jobs', { queue }));

/** @param atMs The time on the backend's clock before the list was read. */
export function listButtons(queue: string, state: QueueJobState, atMs: number, shown: Params): Action[] {
  const facts = conditionFacts(filtersOf(state), shown);
  const subject = `all ${STATES[state].title.toLowerCase()} of ${queue}${facts.length > 0 ? ' that match' : ''}`;
  const params = { queue, state, asOf: String(atMs), ...conditionsIn(filtersOf(state), shown) };
  return BY_STATE[state].map((wording) => ({ ...buttonOf(wording, 'list', subject, params), facts }));
}
