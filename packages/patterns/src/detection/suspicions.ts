import type { Instant } from '../base/index.ts';
import { compareMemberStates, type MemberState } from './membership.ts';
import { Suspicion, suspicionLimits } from './suspicion.ts';

interface SuspicionsOptions {
  readonly periodMs: number;
  readonly multiplier?: number;
  readonly maxMultiplier?: number;
}

interface Running {
  readonly state: MemberState;
  readonly suspicion: Suspicion;
  /** The deadline was already extended once to allow for reading the messages queued during a local pause. */
  excused: boolean;
}

/** The active suspicions, at most one per member. Finding the next deadline is O(suspicions). */
export class Suspicions {
  readonly #options: SuspicionsOptions;
  readonly #running = new Map<string, Running>();

  constructor(options: SuspicionsOptions) {
    this.#options = options;
    // Validate the options now rather than at the first suspicion.
    suspicionLimits({ ...options, members: 1 });
  }

  get deadline(): Instant | undefined {
    let first: Instant | undefined;
    for (const { suspicion } of this.#running.values())
      if (first === undefined || suspicion.deadline < first) first = suspicion.deadline;
    return first;
  }

  /** Starts a suspicion. It replaces any active one for the member, which concerned an older state. */
  start(member: string, state: MemberState, accuser: string, members: number, now: Instant): void {
    const limits = suspicionLimits({ ...this.#options, members });
    this.#running.set(member, { state, suspicion: new Suspicion(accuser, limits, now), excused: false });
  }

  /**
   * Returns whether `accuser` is a new confirmation of the active suspicion. A suspicion of another state does not
   * count.
   */
  confirm(member: string, state: MemberState, accuser: string): boolean {
    const running = this.#running.get(member);
    return (
      running !== undefined && compareMemberStates(state, running.state) === 0 && running.suspicion.confirm(accuser)
    );
  }

  end(member: string): void {
    this.#running.delete(member);
  }

  /**
   * Extends all deadlines by a local pause of `delayMs`, plus `readMs` to read the queued messages. `readMs` is added
   * only once per suspicion, or a process that is always late would never declare a member dead.
   */
  excuse(delayMs: number, readMs: number): void {
    for (const running of this.#running.values()) {
      running.suspicion.excuse(delayMs + (running.excused ? 0 : readMs));
      running.excused = true;
    }
  }

  /** Removes the expired suspicions and returns their members. */
  takeExpired(now: Instant): string[] {
    const expired: string[] = [];
    for (const [member, { suspicion }] of this.#running) if (now >= suspicion.deadline) expired.push(member);
    for (const member of expired) this.#running.delete(member);
    return expired;
  }
}
