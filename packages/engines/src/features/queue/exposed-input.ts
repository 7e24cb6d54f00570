import { EncodedValue } from '../../runtime/values/codec.ts';
import type { Queue } from './queue.ts';

const STATES = ['waiting', 'delayed', 'running', 'completed', 'dead'] as const;

/** The payload of a run has its input in a field. */
const isEncoded = (value: unknown): boolean =>
  value instanceof EncodedValue || Object(value).$input?.encodedValue !== undefined;

/**
 * Whether a tool without the codec would store a value in plain text, in a queue whose workers or stored values have
 * one. A boolean or null reveals hardly anything.
 */
export async function wouldExposeInput(queue: Queue, value: unknown): Promise<boolean> {
  if (value === undefined || value === null || typeof value === 'boolean') return false;
  if ((await queue.workers()).some(({ hasCodec }) => hasCodec)) return true;
  if ((await queue.schedules.list({ limit: 1 })).schedules.some(({ input }) => isEncoded(input))) return true;
  for (const state of STATES)
    if ((await queue.list(state, { limit: 1 })).jobs.some(({ data }) => isEncoded(data))) return true;
  return false;
}
