/**
 * Stops a redriven run from reusing the result of a different call that has the same name and occurrence.
 *
 * A call that was made after a failure may belong to a `catch` block, and the journal does not show that. So the worker
 * first replays the failed run's journal with the current workflow code, to find the stack trace of each kept call. If
 * the redriven function then makes that call from another place in the code, the run becomes stuck.
 */
import { describeWorkflowCall, type WorkflowCallId, workflowCallKey } from '@quorate/patterns/workflow';
import { invalid } from '../../../../runtime/errors/engine-error.ts';
import type { Entry } from '../../storage/format/run.ts';

/**
 * Called for each call that a function makes. `cause` is the last call whose outcome the function had seen by then. The
 * observer may throw to refuse the call.
 */
export type CallObserver = (call: WorkflowCallId, cause: WorkflowCallId | undefined) => void;

const FRAMES_MAX = 50;

/** Returns the synchronous stack frames of the workflow's code. The other frames vary with the runtime. */
function placeInCode(): string {
  const { stackTraceLimit } = Error;
  Reflect.set(Error, 'stackTraceLimit', FRAMES_MAX);
  const frames = String(new Error().stack).split('\n');
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  const end = frames.findIndex((frame) => /at async |[ (](node|ext):/.test(frame));
  // The first frames are those of this file.
  return frames.slice(3, end < 0 ? undefined : end).join();
}

/**
 * Returns an observer that throws if a redriven function makes a kept call from another place in the code than before.
 * The function would otherwise get the result of a different call with the same name.
 *
 * The observer checks only the calls that the function may have made in response to a failure, as in a `catch` block.
 * If there are no such calls, the result is undefined.
 *
 * @param origins Maps the key of each kept call to the entries of the earlier journal that has its outcome. Calls whose
 * outcomes have already been reused are left out.
 */
export async function keptPlacesOf(
  origins: ReadonlyMap<string, readonly Entry[]>,
  replay: (entries: readonly Entry[], observer: CallObserver) => Promise<unknown>,
): Promise<CallObserver | undefined> {
  /**
   * The kept calls that the function may have made in response to a failure, by `workflowCallKey`. `place` is the
   * call's stack trace. `place` is missing if the current workflow code does not make the call during the replay of the
   * failed run's journal.
   */
  const late = new Map<string, { readonly place?: string; readonly cause?: string | undefined }>();
  const places = new Map<string, string>();
  for (const entries of new Set(origins.values())) {
    const failedAt = entries.findIndex(({ kind }) => kind === 'failed');
    const ended = failedAt < 0 ? [] : entries.slice(failedAt).filter((entry) => 'call' in entry);
    const since = new Set(ended.map(({ call }) => workflowCallKey(call)));
    const keys = [...since].filter((key) => origins.get(key) === entries);
    if (keys.length === 0) continue;
    for (const key of keys) late.set(key, {});
    await replay(entries, (call, last) => {
      const [key, cause] = [workflowCallKey(call), last && workflowCallKey(last)];
      if (origins.get(key) !== entries) return;
      places.set(key, placeInCode());
      if (since.has(cause!)) late.set(key, { place: places.get(key)!, cause });
      else late.delete(key);
    });
  }
  if (late.size === 0) return undefined;
  const made = new Set<string>();
  const visited = new Set<string>();
  // Detects an earlier iteration of a loop. It returns true if the redriven function has not made the call `key` yet,
  // but has made another call from the same place in the code. A kept call that followed `key` in the failed run then
  // belongs to a later iteration, and must not be reused now.
  const isStillToCome = (key: string): boolean =>
    places.has(key) && !made.has(key) && visited.values().some((place) => place.startsWith(places.get(key)!));
  return (call) => {
    if (late.size === 0) return;
    const [key, place] = [workflowCallKey(call), placeInCode()];
    const earlier = late.get(key);
    if (earlier !== undefined && (earlier.place !== place || isStillToCome(earlier.cause!)))
      throw invalid(
        `the redrive has kept ${describeWorkflowCall(call)} from after the failure, but the function now makes another call with that name. To run it, redrive the run with the fromStep "${call.name}#${(call.occurrence ?? 0) + 1}"`,
      );
    late.delete(key);
    made.add(key);
    visited.add(place);
  };
}
