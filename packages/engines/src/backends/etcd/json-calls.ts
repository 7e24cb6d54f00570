/** Requests to etcd's JSON gateway: authentication, retries and the translation of errors. */
import type { ConnectionOptions } from 'node:tls';
import { EngineError, truncate } from '../../runtime/errors/engine-error.ts';
import { Endpoints, type HttpRequest, type HttpResponse } from '../net/endpoints.ts';
import { reasonInServerText, reasonOfHttpRefusal } from '../support/drivers/server-refusals.ts';

/** The name and password of an etcd user. */
export interface EtcdCredentials {
  readonly username: string;
  readonly password: string;
}

export interface CallOptions {
  /** Whether sending it twice is harmless. Default true. */
  readonly isRepeatable?: boolean;
  readonly timeoutMs?: number | undefined;
}

/** The gRPC status codes that this backend distinguishes. */
export const Code = {
  invalidArgument: 3,
  cancelled: 1,
  unknown: 2,
  deadlineExceeded: 4,
  notFound: 5,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  outOfRange: 11,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;
/** Transient codes. `dataLoss` is the CORRUPT alarm, which lasts until an operator disarms it. */
const TRANSIENT_CODES: readonly number[] = [
  Code.cancelled,
  Code.deadlineExceeded,
  Code.resourceExhausted,
  Code.unavailable,
  Code.dataLoss,
];
/** Messages of a member that is stopping, or whose leader is. They come with various codes. */
const STOPPING =
  /is closing|server stopped|raft: stopped|context canceled|context deadline exceeded|proposal dropped|not a primary lessor/;

/**
 * Tokens expire after some minutes, and when the member that issued them stops. JWTs also expire with each change of a
 * user or role.
 */
const STALE = /invalid auth token|revision of auth store is old|user name is empty/;
/**
 * A learner serves no requests, so nothing was applied. Since 3.6, etcd reports this with the code of an invalid
 * request.
 */
const LEARNER = /rpc not supported for learner/i;
const NO_USERS = /authentication is not enabled/;
/** A script that changes many users can invalidate a new token before it is used. */
const ATTEMPTS_MAX = 3;
/**
 * Longer than a usual lease. Logins are expensive, and if every instance logged in after a short stall, renewals would
 * be delayed.
 */
const SILENT_MS = 15_000;

/** An error response from a member. */
export class Refusal extends Error {
  readonly grpcCode: number;

  constructor(grpcCode: number, message: string) {
    super(message);
    this.grpcCode = grpcCode;
  }
}

export class JsonCalls {
  readonly #endpoints: Endpoints;
  readonly #credentials: EtcdCredentials | undefined;
  #authorization: Promise<string> | undefined;
  /** Whether etcd itself has ever responded, which shows that the address is right. */
  #hasResponded = false;
  #silentSince: number | undefined;

  constructor(endpoints: readonly string[], credentials?: EtcdCredentials, tls?: ConnectionOptions) {
    this.#endpoints = new Endpoints('etcd', endpoints, 'http://127.0.0.1:2379', tls);
    this.#credentials = credentials;
    // Only successful responses name their cluster, and a token is valid in only one.
    const login = credentials && JSON.stringify({ name: credentials.username, password: credentials.password });
    this.#endpoints.expectOneCluster({
      request: {
        method: 'POST',
        path: login ? '/v3/auth/authenticate' : '/v3/maintenance/status',
        body: login ?? '{}',
      },
      identityIn: ({ text }) => [Object(Object(objectIn(text)).header).cluster_id ?? []].flat().map(String),
    });
  }

  checkOneCluster(): Promise<void> {
    return this.#endpoints.checkOneCluster();
  }

  disconnect(): void {
    this.#endpoints.disconnect();
  }

  /** Sends a request. Returns undefined for a refusal that `isExpected` accepts. */
  async ask(
    path: string,
    request: object,
    { isRepeatable = true, timeoutMs }: CallOptions = {},
    isExpected: (refusal: Refusal) => boolean = () => false,
  ): Promise<unknown> {
    const body = JSON.stringify(request);
    for (let attempt = 1; ; attempt++) {
      const headers = await this.#headers();
      const authorization = this.#authorization;
      const call = {
        method: 'POST',
        path,
        body,
        headers,
        isRepeatable,
        timeoutMs,
      } as const;
      try {
        return await this.#answerTo(call);
      } catch (error) {
        if (this.#credentials !== undefined && Object(error).outcome === 'unknown')
          void this.#noteSilence(this.#credentials);
        if (!(error instanceof Refusal)) throw error;
        const isLearner = LEARNER.test(error.message);
        if (!isLearner && isExpected(error)) return undefined;
        const isStale = this.#credentials !== undefined && STALE.test(error.message);
        if (!(isStale || isLearner) || attempt === ATTEMPTS_MAX) throw translated(error);
        if (isStale && this.#authorization === authorization) this.#authorization = undefined;
      }
    }
  }

  /** Yields the lines of a streaming response. See `Endpoints.stream`. */
  async *follow(path: string, request: object, quietMs: number, signal: AbortSignal): AsyncGenerator<string> {
    const headers = await this.#headers();
    yield* this.#endpoints.follow({ method: 'POST', path, body: JSON.stringify(request), headers }, quietMs, signal);
  }

  async #answerTo(call: HttpRequest): Promise<unknown> {
    const reply = resultIn(await this.#endpoints.ask(call, looksOwn), this.#hasResponded);
    this.#hasResponded = true;
    this.#silentSince = undefined;
    return reply;
  }

  /**
   * Logs in again after a long silence: a cluster restored from a snapshot never responds to tokens of the old one. The
   * old token stays in use until then.
   */
  async #noteSilence(credentials: EtcdCredentials): Promise<void> {
    this.#silentSince ??= performance.now();
    if (performance.now() - this.#silentSince < SILENT_MS) return;
    this.#silentSince = undefined;
    const token = await this.#authenticate(credentials).catch(() => undefined);
    if (token !== undefined) this.#authorization = Promise.resolve(token);
  }

  async #headers(): Promise<Record<string, string>> {
    if (this.#credentials === undefined) return {};
    this.#authorization ??= this.#authenticate(this.#credentials).catch((error: unknown) => {
      this.#authorization = undefined;
      throw error;
    });
    const authorization = await this.#authorization;
    return authorization === '' ? {} : { authorization };
  }

  async #authenticate({ username, password }: EtcdCredentials): Promise<string> {
    const body = JSON.stringify({ name: username, password });
    try {
      const call = { method: 'POST', path: '/v3/auth/authenticate', body, isRepeatable: true } as const;
      return ((await this.#answerTo(call)) as { token: string }).token;
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      // Authentication was disabled while the application was running.
      if (this.#hasResponded && NO_USERS.test(error.message)) return '';
      throw translated(error);
    }
  }
}

function resultIn({ status, text }: HttpResponse, hasResponded: boolean): unknown {
  const reply = objectIn(text);
  if (status === 200 && ('header' in reply || 'result' in reply) && reply.error === undefined) return reply;
  // In a streamed response, such as that of a keep-alive, the error is nested.
  const failure: ErrorBody = typeof reply.error === 'object' && reply.error !== null ? reply.error : reply;
  const { message = String(reply.error), code = 0, grpc_code = code } = failure;
  // Proxies put an HTTP status in the same field.
  if (grpc_code >= 1 && grpc_code <= Code.unauthenticated) throw new Refusal(grpc_code, message);
  const description = `etcd: HTTP status ${status} with body '${truncate(text.trim(), 80)}'`;
  if (isOfProxy(status, hasResponded)) throw new EngineError('unavailable', description);
  if (status === 413)
    throw new EngineError('refused', `${description}: store less data per record, or raise the proxy's size limit`, {
      reason: 'too-large',
    });
  // etcd's own message does not say that anything is wrong.
  const advice = /^CommonName of client/.test(text)
    ? "with authentication enabled, etcd's JSON gateway accepts only client certificates with no common name: create one (openssl req -subj /O=copy)"
    : 'expected the JSON API of etcd 3.4 or later: use the client URL, and set enable-grpc-gateway: true if etcd uses --config-file';
  throw new EngineError('refused', `${description}: ${advice}`, { reason: reasonOfHttpRefusal(status, text) });
}

/** Returns an empty object for anything that is not JSON. */
function objectIn(text: string): ErrorBody & { readonly error?: unknown } {
  try {
    return Object(JSON.parse(text)) as ErrorBody;
  } catch {
    return {};
  }
}

/**
 * Whether the status suggests a load balancer that finds no member, is overloaded or has timed out. Some return 404 or
 * a maintenance page.
 */
const isOfProxy = (status: number, hasResponded: boolean): boolean =>
  status >= 500 || status === 408 || status === 429 || (hasResponded && (status === 404 || status < 400));

/** A quick test that the response comes from a serving member, used to choose an endpoint. */
const looksOwn = ({ status, text }: HttpResponse): boolean =>
  (!isOfProxy(status, true) || /"(?:header|result)"\s*:|code"\s*:\s*(?:\d|1[0-6])\b/.test(text)) && !LEARNER.test(text);

interface ErrorBody {
  readonly code?: number;
  readonly grpc_code?: number;
  readonly message?: string;
}

/** Translates a refusal into the error for the caller. */
export function translated(error: Refusal): EngineError {
  const { grpcCode, message } = error;
  const details = { cause: error };
  if (/lease not found|revision of auth store is old/.test(message) || LEARNER.test(message))
    return new EngineError('unavailable', `etcd: ${message}`, { ...details, outcome: 'not-applied' });
  if (/space exceeded/.test(message)) {
    const advice = 'compact and defragment etcd, then run etcdctl alarm disarm';
    // The write that reaches the quota is still applied.
    return new EngineError('unavailable', `etcd: ${message}: ${advice}`, { ...details, reason: 'no-space' });
  }
  if (/lease TTL/.test(message)) return new EngineError('refused', `etcd: ${message}: use a shorter ttlMs`, details);
  // gRPC refuses an oversized message with the code of an overloaded server.
  if (/too large|larger than max/.test(message))
    return new EngineError(
      'refused',
      `etcd: ${message}: store less data per record, or raise etcd's --max-request-bytes`,
      {
        ...details,
        reason: 'too-large',
      },
    );
  if (TRANSIENT_CODES.includes(grpcCode) || STOPPING.test(message))
    return new EngineError('unavailable', `etcd: ${message}`, details);
  const isLogin = /user name is empty|invalid user ID or password|auth/.test(message);
  // A failure between a member's gateway and the member, before or after the write.
  if (!isLogin && (grpcCode === Code.unknown || grpcCode === Code.internal))
    return new EngineError('unavailable', `etcd: ${message}`, details);
  const advice =
    grpcCode === Code.permissionDenied
      ? ': grant this user read and write access to all keys under the prefix'
      : NO_USERS.test(message)
        ? ': remove the username and password options'
        : isLogin
          ? ': set the username and password of an etcd user'
          : '';
  const reason = /invalid user ID or password|invalid auth token/.test(message)
    ? 'login-rejected'
    : reasonInServerText(message);
  return new EngineError('refused', `etcd: ${message}${advice}`, { ...details, reason });
}
