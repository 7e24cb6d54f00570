/** Tells the queues and leases that features use for themselves from those of the application. */
import { INTAKE_PREFIX } from '../../ports/queue-intake.ts';
import { TIMER_QUEUE_PREFIX } from '../schedule/store.ts';
import { QUEUE_PREFIX, signalQueueOf } from '../workflow/storage/format.ts';

const QUEUE_PREFIXES = [QUEUE_PREFIX, signalQueueOf(''), TIMER_QUEUE_PREFIX, INTAKE_PREFIX];

/** Whether a queue belongs to another feature, whose rules a change of its jobs would bypass. */
export const isInternalQueue = (name: string): boolean => QUEUE_PREFIXES.some((prefix) => name.startsWith(prefix));
