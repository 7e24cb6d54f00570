/** Decides whether an event of a stream came before or after the start of a run. */
import type { Origin } from '../storage/format.ts';

/**
 * Whether an event came after a run's origin. It compares times, because positions restart when a stream is deleted. An
 * event in the origin's millisecond counts as later, unless it is in the triggering event's stream: there the position
 * decides.
 */
export const isAfterOrigin = (origin: Origin, stream: string, position: number, timeMs: number): boolean =>
  timeMs === origin.atMs ? origin.event?.stream !== stream || position > origin.event.position : timeMs > origin.atMs;
