const FIRST_MS = 1000;
const AGE_MAX_MS = 3_600_000;

interface Straggler {
  readonly name: string;
  readonly session: { readonly isOver: boolean };
  readonly since: number;
  checkAt: number;
}

/**
 * Attempts whose create request got no response. A server does not always refuse that request after the session has
 * moved: one that was paused can take the session back through an old handshake, and observers count as the follower
 * that they are attached to. So the node may appear at any time, and is checked for at growing intervals.
 */
export class Stragglers {
  readonly #attempts = new Map<string, Straggler>();

  get isEmpty(): boolean {
    return this.#attempts.size === 0;
  }

  add(attempt: string, name: string, session: Straggler['session'], now: number): void {
    this.#attempts.set(attempt, { name, session, since: now, checkAt: now + FIRST_MS });
  }

  /** Yields the attempts to check now. One that still wants its node stays due. */
  *due(now: number, isWanted: (attempt: string) => boolean): Generator<[attempt: string, name: string]> {
    for (const [attempt, each] of this.#attempts) {
      if (now < each.checkAt || isWanted(attempt)) continue;
      const ageMs = now - each.since;
      each.checkAt = now + ageMs;
      if (each.session.isOver || ageMs > AGE_MAX_MS) this.#attempts.delete(attempt);
      if (!each.session.isOver) yield [attempt, each.name];
    }
  }
}
