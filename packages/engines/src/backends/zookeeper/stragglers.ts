const FIRST_MS = 1000;
const AGE_MAX_MS = 3_600_000;

interface Straggler {
  readonly name: string;
  readonly session: { readonly isOver: boolean };
  readonly since: number;
  lookAt: number;
}

/**
 * Attempts whose node was asked for without an answer. Servers do not always refuse that request once its session has moved on: one that has stood still takes the session
 * back by an old greeting, and observers count as the follower that they hang on. So the node may appear at any time, and is looked for ever more rarely.
 */
export class Stragglers {
  readonly #attempts = new Map<string, Straggler>();

  get isEmpty(): boolean {
    return this.#attempts.size === 0;
  }

  add(attempt: string, name: string, session: Straggler['session'], now: number): void {
    this.#attempts.set(attempt, { name, session, since: now, lookAt: now + FIRST_MS });
  }

  /** Those to look for now. One that still wants a node stays due. */
  *due(now: number, isWanted: (attempt: string) => boolean): Generator<[attempt: string, name: string]> {
    for (const [attempt, each] of this.#attempts) {
      if (now < each.lookAt || isWanted(attempt)) continue;
      const ageMs = now - each.since;
      each.lookAt = now + ageMs;
      if (each.session.isOver || ageMs > AGE_MAX_MS) this.#attempts.delete(attempt);
      if (!each.session.isOver) yield [attempt, each.name];
    }
  }
}
