import type { Coordinator } from '../../../coordinator.ts';
import { retentionFor } from '../../../features/once/retention.ts';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { checkAbove, checkFunction, type Names, refuseMisread } from '../../../runtime/validation/arguments.ts';

/** Options of the `idempotency` middleware. `R` is the request of Express or Fastify, or the context of Hono. */
// biome-ignore lint/suspicious/noExplicitAny: the request of a framework that is not imported here
export interface IdempotencyOptions<R = any> {
  /** Whether POST and PATCH requests without an `Idempotency-Key` are rejected with 400. Default false. */
  readonly required?: boolean | undefined;
  /**
   * Returns the caller's identity, such as a user id, so that each caller has separate keys. It receives the request in
   * Express and Fastify, and the context in Hono.
   *
   * Required, because a caller could otherwise receive the response of another. To share keys among all callers, return
   * `''`.
   */
  readonly sender: (request: R) => string | Promise<string>;
  /**
   * Runs each POST and PATCH request in a transaction, which the handler gets from `requestTransaction()`. It commits
   * together with the stored response, before that is sent. A status of 400 or more, an error or a crash rolls it back,
   * and a retry runs the handler again. PostgreSQL and MySQL only. Default false.
   *
   * Requests without a key get a transaction too, and each holds a connection. The response is buffered until the
   * commit. If that fails, the client gets 500 or 503 instead.
   */
  readonly transaction?: boolean | undefined;
  /**
   * Whether a retry runs the handler again if the process crashed during the first request, instead of getting 500.
   * Enable it only for handlers that are safe to repeat after a partial run. Default false.
   */
  readonly rerunAfterCrash?: boolean | undefined;
  /** If this process crashes during a request, retries get 409 for this many milliseconds. Default 10,000. */
  readonly ttlMs?: number | undefined;
  /**
   * Minimum time to keep a response, in milliseconds. After its deletion the key counts as new. `Infinity` keeps it
   * permanently. Default 7 days.
   */
  readonly keepMs?: number | undefined;
  /**
   * Maximum size of a stored response body, in bytes. A larger response is sent but not stored, and a retry gets 500.
   * The default is a fortieth of the heap's limit, which is 100 MiB of 4 GiB. The maximum is 380 MiB.
   *
   * Storing a response briefly takes about ten times its size in memory, so large ones take turns. A response must
   * also fit into a record of the backend.
   */
  readonly answerMaxBytes?: number | undefined;
  /**
   * Also store responses that invite a retry: 408, 425, 429, 503, and errors with `Retry-After`. Enable it if a handler
   * can send such a response after it has done some work; the client then needs a new key. Default false, which frees
   * the key.
   *
   * In NestJS, enable it unless you import `QuorateModule`, without which the middleware does not see thrown errors.
   */
  readonly keepsAll?: boolean | undefined;
}

export const OPTION_NAMES: Names<IdempotencyOptions> = {
  required: true,
  sender: true,
  transaction: true,
  rerunAfterCrash: true,
  ttlMs: true,
  keepMs: true,
  answerMaxBytes: true,
  keepsAll: true,
};

export function checkIdempotencyOptions<Tx>(shared: Coordinator<Tx>, options: IdempotencyOptions): void {
  const { required, sender, transaction, ttlMs, keepMs, answerMaxBytes, keepsAll } = options;
  refuseMisread('required', required, required === true);
  for (const name of ['keepsAll', 'transaction', 'rerunAfterCrash'] as const)
    if (options[name] !== undefined && typeof options[name] !== 'boolean')
      throw invalid(`${name} must be true or false, not ${shown(options[name])}`);
  if (sender === undefined)
    throw invalid(
      "idempotency() needs the option sender, or one caller could receive the response of another: pass a function that returns the authenticated user's id, or () => '' to share keys among all callers",
    );
  checkFunction('sender', sender);
  if (ttlMs !== undefined) checkAbove('ttlMs', ttlMs, 0);
  retentionFor(shared.backend, keepMs);
  if (answerMaxBytes !== undefined && answerMaxBytes !== Number.POSITIVE_INFINITY)
    checkAbove('answerMaxBytes', answerMaxBytes, 0);
  if (transaction !== true) return;
  shared.requestKeys.transactions();
  if (keepsAll === true) throw invalid('keepsAll cannot be combined with transaction, which rolls back every error');
}
