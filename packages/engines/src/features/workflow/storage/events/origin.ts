/** Decides whether an event of a stream came before or after the start of a run. */
import type { Origin } from '../format/run.ts';

/**
 * Whether an event came after `origin`, the point from which a run sees events. It compares times, because positions
 * restart when a stream is deleted. An event in the same millisecond as `origin` counts as later, with one exception:
 * if an event of the same stream triggered the run, the positions of the two events decide.
 */
export const isAfterOrigin = (origin: Origin, stream: string, position: number, timeMs: number): boolean =>
  timeMs === origin.atMs ? origin.event?.stream !== stream || position > origin.event.position : timeMs > origin.atMs;
