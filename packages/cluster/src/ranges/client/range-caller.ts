import type { Env, RandomStream } from '@quorate/env';
import { doubling, sleepUnlessAborted } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import { KvError, type KvErrorCode } from '../../kv/store.ts';
import { CoreError, type CoreErrorCode } from '../../protocol/errors.ts';
import { type ClientRequest, type Reply, retry, UNKNOWN } from '../protocol/messages.ts';

/** Sends a request to some node. It rejects with a `CoreError`, and never resends a `commit` that may have arrived. */
export type SendToRanges = (
  request: ClientRequest,
  options: { readonly signal: AbortSignal | undefined; readonly timeoutMs: number },
) => Promise<Reply>;

export type CallerEnv = Pick<Env, 'clock' | 'timers' | 'random'>;

/** One call's limits, and its progress through the backoff. */
export interface Deadline {
  readonly signal: AbortSignal | undefined;
  at: Instant;
  retries: number;
  /** Why the previous attempt failed. */
  reason?: string;
}

const backoffMs = /* @__PURE__ */ doubling(1, 100);
/** A node's own timeouts end a request sooner. One that takes this long is retried, perhaps on another node. */
const REQUEST_TIMEOUT_MS = 5000;

const CODES: { readonly [K in CoreErrorCode]?: KvErrorCode } = {
  aborted: 'aborted',
  stopped: 'closed',
  'request-too-large': 'too-large',
  'permission-denied': 'permission-denied',
  'user-empty': 'unauthenticated',
  'invalid-token': 'unauthenticated',
  'wrong-password': 'unauthenticated',
  'invalid-request': 'unsupported',
};

/** Sends requests, and repeats them with backoff until a deadline. */
export class RangeCaller {
  readonly #env: CallerEnv;
  readonly #send: SendToRanges;
  readonly #timeoutMs: number;
  readonly #random: RandomStream;

  constructor(env: CallerEnv, send: SendToRanges, timeoutMs: number) {
    this.#env = env;
    this.#send = send;
    this.#timeoutMs = timeoutMs;
    this.#random = env.random.stream('kv-backoff');
  }

  deadline(signal: AbortSignal | undefined, timeoutMs: number = this.#timeoutMs): Deadline {
    return { signal, at: Instant.add(this.#env.clock.monotonic(), timeoutMs), retries: 0 };
  }

  /** Sends a request once. A passing failure becomes `retry` or `unknown`, and any other rejects with a `KvError`. */
  send(request: ClientRequest, { signal, at }: Deadline): Promise<Reply> {
    const timeoutMs = Math.max(1, Math.min(REQUEST_TIMEOUT_MS, Math.ceil(at - this.#env.clock.monotonic())));
    return this.#send(request, { signal, timeoutMs }).catch(replyOfError);
  }

  /** Repeats an idempotent request until it is answered. Rejects if the answer is a failure. */
  async call(request: ClientRequest, deadline: Deadline): Promise<Reply> {
    for (;;) {
      const reply = await this.send(request, deadline);
      if (reply.kind === 'failed') throw errorOf(reply);
      if (reply.kind !== 'retry' && reply.kind !== 'unknown') return reply;
      await this.backOff(deadline, reply);
    }
  }

  /** Waits before the next attempt. Rejects with the reason for the last failure if the deadline has passed. */
  async backOff(deadline: Deadline, last: Reply): Promise<void> {
    const { clock } = this.#env;
    const { signal } = deadline;
    const delayMs = backoffMs(++deadline.retries) * (0.5 + this.#random.float());
    const until = Instant.add(clock.monotonic(), delayMs);
    if (deadline.signal?.aborted === true) throw aborted(deadline.signal);
    const reason = last.kind === 'retry' ? last.reason : 'no response arrived';
    // An attempt that the deadline cut short says less about the cause than the one before it.
    const why = clock.monotonic() >= deadline.at ? (deadline.reason ?? reason) : reason;
    deadline.reason = reason;
    if (until >= deadline.at)
      throw new KvError('timed-out', `the key-value store did not serve the request in time: ${why}`, {
        retryable: true,
      });
    await sleepUnlessAborted(this.#env, delayMs, signal);
    if (signal?.aborted) throw aborted(signal);
  }
}

export function errorOf({ code, message }: Extract<Reply, { kind: 'failed' }>): KvError {
  return new KvError(code, message, { retryable: code === 'snapshot-expired' });
}

function aborted(signal: AbortSignal): KvError {
  return new KvError('aborted', 'the call was aborted by its signal', { cause: signal.reason });
}

function replyOfError(error: unknown): Reply {
  if (!(error instanceof CoreError)) throw error;
  const code = CODES[error.code];
  if (code === undefined && error.retryable) return error.outcome === 'not-applied' ? retry(error.message) : UNKNOWN;
  const message =
    code === 'unsupported' ? `the node runs a release without the key-value store: ${error.message}` : error.message;
  throw new KvError(code ?? 'unavailable', message, {
    outcome: error.outcome === 'not-applied' ? 'not-applied' : 'unknown',
    cause: error,
  });
}
