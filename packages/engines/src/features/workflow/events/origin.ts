/** Places the start of a run among the events of a stream. */
import type { Origin } from '../storage/format.ts';

/**
 * Whether an event came after the origin of a run. Times never decrease along a stream, and unlike positions they do
 * not begin again when it is deleted. Within the millisecond of the origin, only its own stream has an order.
 */
export const isAfterOrigin = (origin: Origin, stream: string, position: number, timeMs: number): boolean =>
  timeMs === origin.atMs ? origin.event?.stream !== stream || position > origin.event.position : timeMs > origin.atMs;
