import { type EngineEnv, sleepUnlessAborted } from '../../runtime/async/time.ts';
import { unfinishedAttempts } from './saga-reporter.ts';

/** A saga is a suspect after this many consecutive attempts without an outcome. */
const SUSPECT_AFTER = 2;
/** After this time the next suspect starts anyway, because a step may take hours. */
const ALONE_MS = 5000;

/**
 * Finds a step that crashes the process. All sagas of that process are interrupted with it and resumed together, so
 * they
 * would all use up their attempts. Suspects therefore resume one at a time, and the next crash counts against only one.
 */
export class CrashIsolation {
  readonly #env: EngineEnv;
  #lastTurn: Promise<void> = Promise.resolve();

  constructor(env: EngineEnv) {
    this.#env = env;
  }

  /** Waits until the saga with this journal may continue. Returns a function to call when its step has ended. */
  async waitForTurn(entries: readonly { readonly kind: string }[], signal: AbortSignal): Promise<() => void> {
    if (unfinishedAttempts(entries) < SUSPECT_AFTER) return () => {};
    const stepEnded = new AbortController();
    const previous = this.#lastTurn;
    this.#lastTurn = previous.then(() => sleepUnlessAborted(this.#env, ALONE_MS, stepEnded.signal, signal));
    await previous;
    return () => stepEnded.abort();
  }
}
