/** A failed check: its name, and a description that makes sense without the source code. */
export interface Violation {
  readonly check: string;
  readonly what: string;
  /** Simulated time since the start of the run. */
  readonly timeMs: number;
  /** The id of the client call concerned, if any, as used in observations. */
  readonly call?: number;
}

/** Maximum number of violations kept per run. Later ones are usually consequences of the first. */
const KEPT_MAX = 8;

/** Collects the violations of one run. The run ends soon after the first one. */
export class Violations {
  readonly found: Violation[] = [];
  readonly #nowMs: () => number;
  readonly #reported: ((violation: Violation) => void) | undefined;

  constructor(nowMs: () => number, reported?: (violation: Violation) => void) {
    this.#nowMs = nowMs;
    this.#reported = reported;
  }

  get any(): boolean {
    return this.found.length > 0;
  }

  report(check: string, what: string, call?: number): void {
    if (this.found.length >= KEPT_MAX) return;
    const violation = { check, what, timeMs: this.#nowMs(), ...(call === undefined ? {} : { call }) };
    this.found.push(violation);
    this.#reported?.(violation);
  }
}
