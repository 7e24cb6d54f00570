import type { Instant } from '@quorate/patterns/base';
import type { Backend } from '../ports/backend.ts';
import { type EngineEnv, withTimeout } from './async/time.ts';

/** The clocks of two machines drift apart by a few milliseconds in this time. */
const REFRESH_MS = 60_000;
const REFRESH_TIMEOUT_MS = 2000;
/** Reads within this time share one request. An older request may be stuck on a dead connection. */
const SHARED_MS = 20;
/** A slower response says little about the offset: it was correct at some unknown moment during the request. */
const PROMPT_MS = 500;

/** The last usable response. */
interface Sample {
  readonly time: number;
  /** When it arrived, and the estimate of the server's time then. */
  readonly at: Instant;
  readonly estimate: number;
  readonly tookMs: number;
}

/**
 * Estimates the server's time when its response arrives. The middle of a slow round trip can be far off, and two
 * processes would then disagree on the order of their events. Most machines have synchronised clocks, so the local time
 * is the better estimate unless the response contradicts it.
 */
function estimateOf(time: number, tookMs: number, localTime: number): number {
  return localTime >= time && localTime <= Math.ceil(time + tookMs) ? localTime : time + tookMs / 2;
}

/**
 * The time that all instances agree on: that of the backend's server, in milliseconds since the Unix epoch. If the
 * backend has no clock, each instance uses its own.
 */
export class ServerClock {
  readonly #env: EngineEnv;
  readonly #backend: Pick<Backend<unknown>, 'now'>;
  #sample: Sample | undefined;
  #request: { readonly at: Instant; readonly response: Promise<number> } | undefined;
  #refresh: Promise<void> | undefined;

  constructor(env: EngineEnv, backend: Pick<Backend<unknown>, 'now'>) {
    this.#env = env;
    this.#backend = backend;
  }

  /** Estimates the server's time from the last response, without a request. */
  now(): number {
    const { clock } = this.#env;
    const sample = this.#sample;
    return sample === undefined ? clock.wall() : sample.estimate + (clock.monotonic() - sample.at);
  }

  /** Updates the estimate if it is old. Never rejects: without a response, the old estimate stays in use. */
  async refresh(): Promise<void> {
    const isFresh = this.#sample !== undefined && this.#env.clock.monotonic() - this.#sample.at < REFRESH_MS;
    if (this.#backend.now === undefined || isFresh) return;
    const done = (): void => {
      this.#refresh = undefined;
    };
    this.#refresh ??= withTimeout(this.#env, REFRESH_TIMEOUT_MS, 'reading the server time', () => this.read()).then(
      done,
      done,
    );
    await this.#refresh;
  }

  /** Asks the server. The result is never ahead of its clock. The caller sets the timeout. */
  read(): Promise<number> {
    const { clock } = this.#env;
    if (this.#backend.now === undefined) return Promise.resolve(clock.wall());
    const at = clock.monotonic();
    if (this.#request !== undefined && at - this.#request.at < SHARED_MS) return this.#request.response;
    const response: Promise<number> = this.#backend
      .now()
      .then((time) => this.#received(time, at))
      .finally(() => {
        if (this.#request?.response === response) this.#request = undefined;
      });
    this.#request = { at, response };
    return response;
  }

  #received(time: number, sentAt: Instant): number {
    const at = this.#env.clock.monotonic();
    const [tookMs, earlier] = [at - sentAt, this.#sample];
    const isPrompt = tookMs <= PROMPT_MS;
    const hasBetter = earlier !== undefined && earlier.tookMs <= PROMPT_MS && at - earlier.at < REFRESH_MS;
    if (isPrompt || (tookMs <= REFRESH_TIMEOUT_MS && !hasBetter))
      this.#sample = { time, at, tookMs, estimate: estimateOf(time, tookMs, this.#env.clock.wall()) };
    if (isPrompt || earlier === undefined) return time;
    // Use the earlier sample to place this response within its round trip.
    return Math.max(time, Math.floor(Math.min(earlier.time + (at - earlier.at), time + tookMs)));
  }
}
