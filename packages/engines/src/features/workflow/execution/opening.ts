/** Starts the function of a run. It validates the input, sets the deadline, and sets up the sending of replies. */
import { isCallbackFailure } from '../../../runtime/errors/classify.ts';
import { EngineError, invalid } from '../../../runtime/errors/engine-error.ts';
import { isSameValue } from '../../../runtime/values/compare.ts';
import { validated } from '../../queue-jobs/schema.ts';
import { deadlineError } from '../control/deadline.ts';
import type { Definition } from '../definition/options.ts';
import type { WorkflowFunction } from '../definition/scope.ts';
import { storable } from '../storage/format/run.ts';
import type { RunStore } from '../storage/run-store.ts';
import { checkChild } from './children/children.ts';
import { FunctionHost, type Task } from './function/function-host.ts';
import { keptPlacesOf } from './function/kept-places.ts';
import { checkedReply } from './function/outgoing-values.ts';
import { seedOf } from './function/random.ts';
import type { ClaimedRun, Journal } from './journal/journal.ts';

export async function startFunction(
  { definition, store, jobId, data, journal }: ClaimedRun & { readonly journal: Journal },
  host: FunctionHost,
  run: WorkflowFunction<never, unknown, unknown>,
  hasCrashed: boolean,
): Promise<void> {
  const { context, name, schema, whenFailed, acceptsNewOrder } = definition;
  const { format, id, deadline } = data;
  if (deadline !== undefined) host.kernel.setDeadline(deadline.atMs, deadlineError(name, id, deadline.ms));
  host.nowMs = () => Math.floor(context.serverClock.now());
  host.sendReply = async (replyTo, outcome, request) => {
    const reply = await checkedReply(definition, request, outcome);
    await store.reply(jobId, replyTo, { ...reply, fingerprint: journal.messages.fingerprints.get(replyTo) });
  };
  host.pauses = whenFailed === 'stuck';
  let { input } = context.values.unpack(data, ['input']);
  // The input schema applies only to runs of the current version. If it changes the input, its output is recorded, so
  // that a replay gets the same value even if the schema is not deterministic.
  if (schema !== undefined && data.version === definition.version && !host.kernel.isReplaying) {
    let output: unknown;
    try {
      output = storable('the input', await validated(schema, storable('the input', input), 'the input', 'workflow'));
    } catch (error) {
      if (isCallbackFailure(error)) throw error;
      return void host.refuse('the input', error).catch(() => {});
    }
    if (!isSameValue(output, input)) await journal.append({ kind: 'begun', atMs: host.nowMs(), value: output });
  }
  input = journal.begun?.value === undefined ? input : journal.begun.value;
  const opening = { format, acceptsNewOrder, hasCrashed, id, input, seed: () => seedOf(name, data) };
  if (journal.continued !== undefined) {
    host.observer = await keptPlacesOf(journal.continued.origins, (entries, observer) => {
      const copy = Object.assign(new FunctionHost(context.env), { observer });
      // `keptPlacesOf` replays the journal from before the redrive, only to see where the function makes its calls.
      // Give that replay copies of the input and the results. The function may mutate them, and `host.start()` below
      // needs them unchanged.
      const own = entries.map((each) =>
        'value' in each ? { ...each, value: storable('a result', each.value) } : each,
      );
      return copy.replay(run, { ...opening, input: storable('the input', input) }, own);
    });
    journal.continued.origins.clear();
  }
  await host.start(run, opening);
}

/**
 * Returns a function that throws if a task has invalid child options, uses a stream of another coordinator, or needs
 * transactions that the backend lacks.
 */
export function checkerOf({ context }: Definition, store: RunStore): (task: Task) => void {
  const { backend } = context;
  const isAsync = backend.transactions !== undefined && store.port.appendWithin !== undefined;
  return ({ type, child, events }) => {
    if (events !== undefined && events.source.log.context !== context)
      throw invalid('the stream must come from the same coordinator as the workflow');
    if (child !== undefined) checkChild(context, child);
    if (type === 'transaction' && !isAsync && backend.syncTransactions === undefined)
      throw new EngineError('unsupported', `${backend.name} has no transactions: use wf.step()`);
  };
}
