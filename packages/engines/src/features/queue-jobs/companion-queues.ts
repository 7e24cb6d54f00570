/**
 * A companion is an internal queue that a worker serves beside its own, such as the timers of its schedules. Features
 * describe and wake their companions here, and `queue/companions.ts` runs them.
 */
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { NAME_MAX_BYTES } from '../../runtime/validation/arguments.ts';
import type { OutcomeHandler } from '../queue/attempt.ts';

const HASH_MARK = '#';

export interface Companion {
  readonly queue: string;
  readonly concurrentMax: number;
  /** Set if the queue's jobs are timers. `stopWhenEmpty()` then does not wait for the delayed ones. */
  readonly isRecurring?: boolean;
  /** Returns the handler of the companion's jobs. Called when its worker starts. */
  handler(): OutcomeHandler;
}

/** The name of an internal queue. If it would be too long, it has a hash of the owner's name. */
export function companionQueueOf(prefix: string, owner: string): string {
  const name = prefix + owner;
  return new TextEncoder().encode(name).length <= NAME_MAX_BYTES ? name : prefix + HASH_MARK + fingerprintOf([owner]);
}

/** The companions of one coordinator that have no worker yet. */
export class Companions {
  readonly standingBy: Map<string, Set<{ start(): void }>> = new Map();

  /** Called when this process has added a job, which then need not wait for a poll. */
  wake(queue: string): void {
    for (const standby of this.standingBy.get(queue) ?? []) standby.start();
  }
}
