/**
 * A companion is an internal queue that a worker serves beside its own, such as the timers of its schedules. Features
 * describe and wake their companions here, and `queue/companions.ts` runs them.
 */
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { NAME_MAX_BYTES } from '../../runtime/validation/arguments.ts';
import type { OutcomeHandler } from '../queue/worker/attempt.ts';

const HASH_MARK = '#';

export interface Companion {
  readonly queue: string;
  readonly concurrentMax: number;
  /** Set if the queue's jobs are timers. `stopWhenEmpty()` then does not wait for the delayed ones. */
  readonly isRecurring?: boolean;
  /** Returns the handler of the companion's jobs. Called when its worker starts. */
  handler(): OutcomeHandler;
}

/** Returns the name of a companion queue: `prefix` and the owner's name, or a hash of that name if it is too long. */
export function companionQueueOf(prefix: string, owner: string): string {
  const name = prefix + owner;
  return new TextEncoder().encode(name).length <= NAME_MAX_BYTES ? name : prefix + HASH_MARK + fingerprintOf([owner]);
}

/** Tracks the companion queues of one `Coordinator` that are on standby: their workers start only with a first job. */
export class Companions {
  readonly standingBy: Map<string, Set<{ start(): void }>> = new Map();

  /**
   * Starts the worker of the companion queue `queue`, if it is on standby. Call it after adding a job to that queue, so
   * that the job does not wait for the next poll.
   */
  wake(queue: string): void {
    for (const standby of this.standingBy.get(queue) ?? []) standby.start();
  }
}
