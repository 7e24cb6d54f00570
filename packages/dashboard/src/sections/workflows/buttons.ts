/** The buttons of runs, in all their forms. */
import type { WorkflowRunInfo, WorkflowRunState, WorkflowRunSummary } from '@quorate/engines';
import type { Action, Params } from '../../views.ts';
import { buttonOf, type Wording } from '../bulk.ts';
import { conditionFacts, conditionsIn } from '../filters.ts';
import { FILTERS } from './filter.ts';
import { labelOf, REDRIVE_FIELDS, rewindable } from './redrive.ts';
import { signalAction } from './signal.ts';
import { isActive, isFinished, seenOf } from './states.ts';

/** The latest calls that the dialog offers as the place to rewind to. */
const REWIND_OPTIONS_MAX = 500;

const REDRIVE: Wording = {
  name: 'redrive',
  label: 'Redrive',
  fields: REDRIVE_FIELDS,
  question: (runs) => `Continue ${runs}?`,
};
const CANCEL: Wording = {
  name: 'cancel',
  label: 'Cancel',
  question: (runs) => `Cancel ${runs}? Children are cancelled too, and compensations run.`,
};
const DELETE: Wording = {
  name: 'delete',
  label: 'Delete',
  question: (runs) => `Delete ${runs} permanently? Children are deleted too.`,
};

const isRedrivable = (state: WorkflowRunState): boolean => state === 'stuck' || state === 'failed';

/** Returns the actions that apply to at least one of some states. */
const wordingsFor = (states: readonly WorkflowRunState[]): Wording[] => [
  ...(states.some(isRedrivable) ? [REDRIVE] : []),
  ...(states.every(isFinished) ? [] : [CANCEL]),
  ...(states.some(isFinished) ? [DELETE] : []),
];

const paramsOf = (workflow: string, run: WorkflowRunSummary): Params => ({ workflow, run: run.id, seen: seenOf(run) });

export const rowButtons = (workflow: string, run: WorkflowRunSummary): Action[] =>
  isRedrivable(run.state) ? [buttonOf(REDRIVE, 'one', run.id, paramsOf(workflow, run))] : [];

export function runButtons(workflow: string, run: WorkflowRunInfo): Action[] {
  const { id, state } = run;
  const params = paramsOf(workflow, run);
  const others: Action[] = isFinished(state)
    ? [{ ...buttonOf(DELETE, 'one', id, params), goTo: { workflow } }]
    : [
        signalAction(run, params),
        { ...buttonOf(CANCEL, 'one', id, params), label: 'Cancel run' },
        { label: 'Terminate', name: 'terminate', params, confirm: `Stop ${id} and its children without compensation?` },
      ];
  if (state === 'failed' && run.signals.length > 0) {
    const confirm = `Give up ${id}? The signals that were sent with startWith go to the next run, which replaces it.`;
    others.unshift({ label: 'Give up', name: 'give-up', params, confirm });
  }
  return [...rowButtons(workflow, run), ...rewindButtons(run, params), ...others];
}

function rewindButtons(run: WorkflowRunInfo, params: Params): Action[] {
  const options = rewindable(run)
    .slice(-REWIND_OPTIONS_MAX)
    .map((call) => ({ value: labelOf(call), label: call.occurrence === 1 ? call.name : labelOf(call) }));
  if (isActive(run.state) || options.length === 0) return [];
  const wording: Wording = {
    name: 'rewind',
    label: 'Redrive from step',
    fields: [{ name: 'step', label: 'Step', options, value: options.at(-1)!.value }, ...REDRIVE_FIELDS],
    question: (id) => `Run ${id} again from a step?`,
  };
  return [buttonOf(wording, 'one', run.id, params)];
}

export const selectionButtons = (workflow: string, runs: readonly WorkflowRunSummary[]): Action[] =>
  wordingsFor(runs.map(({ state }) => state)).map((each) =>
    buttonOf(each, 'selection', 'the selected runs', { workflow }),
  );

/**
 * Returns the actions on a whole list that can apply to one of its runs.
 *
 * @param states The states that have runs in the list.
 * @param atMs The time on the backend's clock before the list was read.
 */
export function listButtons(
  workflow: string,
  states: readonly WorkflowRunState[],
  atMs: number,
  shown: Params,
): Action[] {
  const { state } = shown;
  const facts = conditionFacts(FILTERS, shown);
  // Changing a whole workflow should take more than one click on its first page.
  if (state === undefined && facts.length === 0) return [];
  const subject = `all ${state === undefined ? '' : `${state} `}runs of ${workflow}${facts.length > 0 ? ' that match' : ''}`;
  const params = { workflow, ...conditionsIn(FILTERS, shown), ...(state && { state }), asOf: String(atMs) };
  return wordingsFor(states).map((wording) => ({ ...buttonOf(wording, 'list', subject, params), facts }));
}
