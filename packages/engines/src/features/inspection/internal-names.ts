/** Tells the queues and leases that features use for themselves from those of the application. */
import { QUEUE_PREFIX, signalQueueOf } from '../workflow/storage/format.ts';

const QUEUE_PREFIXES = [QUEUE_PREFIX, signalQueueOf('')];

/** Whether a queue belongs to another feature, whose rules a change of its jobs would bypass. */
export const isInternalQueue = (name: string): boolean => QUEUE_PREFIXES.some((prefix) => name.startsWith(prefix));
