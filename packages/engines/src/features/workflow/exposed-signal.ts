import { EncodedValue } from '../../runtime/values/codec.ts';
import type { WorkflowRuns } from './runs.ts';

/**
 * Whether a tool would store the value of a signal in plain text, in a run whose values it lacks the codec for. A
 * boolean or null reveals hardly more than the signal's name, which is never encoded.
 */
export async function wouldExposeSignal(workflow: WorkflowRuns, id: string, value: unknown): Promise<boolean> {
  if (typeof value === 'boolean' || value === null) return false;
  const run = await workflow.get(id);
  if (run === undefined) return false;
  const values = [run.input, ...run.steps.map(({ result }) => result), ...run.signals.map((signal) => signal.value)];
  return values.some((each) => each instanceof EncodedValue);
}
