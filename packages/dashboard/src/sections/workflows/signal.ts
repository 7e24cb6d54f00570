/** Sends a signal to the wait that the page has shown, and reports what the run does with it. */
import type { WorkflowRunInfo, WorkflowRuns, WorkflowStepInfo } from '@quorate/engines';
import { attach, type OperatorSignal, signalAsOperator } from '@quorate/engines/internal';
import { conflict, HttpError, InputError, required, type Shared } from '../../section.ts';
import type { Action, Fact, Params } from '../../views.ts';
import { jsonIn, nameIn } from '../inputs.ts';
import { group, time } from '../values.ts';

/** How long the browser waits to learn whether the schema accepts the signal. */
const OUTCOME_WAIT_MS = 3000;
const WAITS_SHOWN = 10;

/**
 * Returns for each name the `receive` that the next signal would go to: the first of those that have begun last,
 * because earlier ones have lost a race.
 */
function waitsOf({ steps }: WorkflowRunInfo): WorkflowStepInfo[] {
  const waits = new Map<string, WorkflowStepInfo>();
  for (const step of steps)
    if (step.type === 'receive' && step.state === 'waiting' && step.startedAt > (waits.get(step.name)?.startedAt ?? 0))
      waits.set(step.name, step);
  return [...waits.values()];
}

export function signalAction(run: WorkflowRunInfo, params: Params): Action {
  const waits = waitsOf(run);
  const facts = waits
    .slice(0, WAITS_SHOWN)
    .map(
      ({ name, occurrence, startedAt }): Fact => [
        occurrence === 1 ? name : `${name} #${occurrence}`,
        group('waiting since', time(startedAt)),
      ],
    );
  const effect =
    waits.length === 0
      ? 'The run is not waiting for a signal, so this one is kept until the run asks for its name.'
      : 'It answers only the wait below that has its name. A signal with another name is kept for later.';
  const shown = waits.map(({ name, occurrence, startedAt }) => [name, occurrence, Number(startedAt)]);
  return {
    label: 'Send signal',
    name: 'signal',
    params: { ...params, waits: JSON.stringify(shown) },
    confirm: `Send a signal to run ${run.id}? ${effect}`,
    facts,
    fields: [
      { name: 'signal', label: 'Name', value: waits[0]?.name, isRequired: true },
      { name: 'value', label: 'Value as JSON', value: 'true', isRequired: true },
    ],
  };
}

function waitIn(params: Params, name: string): OperatorSignal['wait'] {
  const waits = jsonIn(params, 'waits');
  if (!Array.isArray(waits) || !waits.every(Array.isArray))
    throw new HttpError(400, 'The parameter waits must be a JSON array of arrays.');
  const [, occurrence, startedAtMs] = waits.find(([each]) => each === name) ?? [];
  return occurrence === undefined ? undefined : { occurrence, startedAt: new Date(startedAtMs) };
}

function refused(error: unknown): never {
  const { code, reason, message } = Object(error);
  if (reason === 'codec-required')
    throw new InputError(
      'value',
      'This dashboard lacks the codec of the application, so it cannot encode the value. Send true, or send the signal from your application.',
    );
  throw code === 'invalid-argument' ? new InputError('value', `It was not sent: ${message}.`) : error;
}

/** Returns a sentence about the outcome, and whether the run has yet to read the signal. */
export async function sendSignal(
  shared: Shared,
  workflow: WorkflowRuns,
  params: Params,
): Promise<{ readonly message: string; readonly isPending: boolean }> {
  const name = nameIn(params, 'signal').trim();
  const [run, value, wait] = [required(params, 'run'), jsonIn(params, 'value'), waitIn(params, name)];
  const signal = { run, name, value, wait, waitMaxMs: OUTCOME_WAIT_MS };
  const outcome = await signalAsOperator(attach(shared, 'dashboard'), workflow, signal).catch(refused);
  if (outcome.kind === 'rejected') throw new InputError('value', `The run has rejected it: ${outcome.error}`);
  if (outcome.kind === 'late')
    throw conflict(
      wait === undefined
        ? `The run has ended, so it does not receive ${name}.`
        : `This wait for ${name} has been answered already or has ended, so the run does not receive your signal.`,
    );
  const message = {
    received: `The run has received ${name}.`,
    kept: `Stored ${name}. The run keeps it until it asks for it.`,
    pending: `Stored ${name}. The run has not received it yet, and this page will say if it rejects it.`,
  }[outcome.kind];
  return { message, isPending: outcome.kind === 'pending' };
}
