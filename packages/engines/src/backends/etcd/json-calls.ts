/** Calls of etcd's JSON gateway: which member, who asks, and what a refusal means. */
import type { ConnectionOptions } from 'node:tls';
import { EngineError, truncate } from '../../runtime/errors/engine-error.ts';
import { type Answer, Endpoints, type Question } from '../net/endpoints.ts';
import { reasonInServerText, reasonOfHttpRefusal } from '../support/server-refusals.ts';

/** The name and password of an etcd user. */
export interface EtcdCredentials {
  readonly username: string;
  readonly password: string;
}

export interface Asking {
  /** Default: asked twice it does no harm. */
  readonly isRepeatable?: boolean;
  readonly patienceMs?: number | undefined;
}

/** The codes of gRPC that mean something here. */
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
/** `dataLoss`: the alarm CORRUPT, until an operator disarms it. */
const PASSING: readonly number[] = [
  Code.cancelled,
  Code.deadlineExceeded,
  Code.resourceExhausted,
  Code.unavailable,
  Code.dataLoss,
];
/** A member that stops, or whose leader does, says these with any code. */
const STOPPING =
  /is closing|server stopped|raft: stopped|context canceled|context deadline exceeded|proposal dropped|not a primary lessor/;

/** Tokens of etcd end after some minutes, and with the member that gave them; those that it signs (jwt) also with each change of a user or a role. */
const STALE = /invalid auth token|revision of auth store is old|user name is empty/;
/** A member that does not vote yet serves nobody, and has done nothing. Since 3.6 it says so with the code of a request that is wrong. */
const LEARNER = /rpc not supported for learner/i;
const NO_USERS = /authentication is not enabled/;
/** Whoever changes many users may be quicker than a new token. */
const ATTEMPTS_MAX = 3;
/** Longer than a usual lease: logins are costly, and those of all instances after a short stall would hold up their renewals. */
const SILENT_MS = 15_000;

/** What a member refused, with its words. */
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
  /** As etcd does: so the address is right. */
  #hasAnswered = false;
  #silentSince: number | undefined;

  constructor(endpoints: readonly string[], credentials?: EtcdCredentials, tls?: ConnectionOptions) {
    this.#endpoints = new Endpoints('etcd', endpoints, 'http://127.0.0.1:2379', tls);
    this.#credentials = credentials;
  }

  disconnect(): void {
    this.#endpoints.disconnect();
  }

  /** Undefined for a refusal that `isExpected`. */
  async ask(
    path: string,
    request: object,
    { isRepeatable = true, patienceMs }: Asking = {},
    isExpected: (refusal: Refusal) => boolean = () => false,
  ): Promise<unknown> {
    const body = JSON.stringify(request);
    for (let attempt = 1; ; attempt++) {
      const headers = await this.#headers();
      const authorization = this.#authorization;
      const question = {
        method: 'POST',
        path,
        body,
        headers,
        isRepeatable,
        patienceMs,
      } as const;
      try {
        return await this.#answerTo(question);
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

  /** The lines of an answer that goes on: see `Endpoints`. */
  async *follow(path: string, request: object, quietMs: number, signal: AbortSignal): AsyncGenerator<string> {
    const headers = await this.#headers();
    yield* this.#endpoints.follow({ method: 'POST', path, body: JSON.stringify(request), headers }, quietMs, signal);
  }

  async #answerTo(question: Question): Promise<unknown> {
    const answer = answerIn(await this.#endpoints.ask(question, looksOwn), this.#hasAnswered);
    this.#hasAnswered = true;
    this.#silentSince = undefined;
    return answer;
  }

  /** A cluster that was made from a snapshot says nothing at all to the tokens of the one before. The old token serves until there is a new one. */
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
      const question = { method: 'POST', path: '/v3/auth/authenticate', body, isRepeatable: true } as const;
      return ((await this.#answerTo(question)) as { token: string }).token;
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      // It has been switched off under a running application.
      if (this.#hasAnswered && NO_USERS.test(error.message)) return '';
      throw translated(error);
    }
  }
}

function answerIn({ status, text }: Answer, hasAnswered: boolean): unknown {
  const answer = objectIn(text);
  if (status === 200 && ('header' in answer || 'result' in answer) && answer.error === undefined) return answer;
  // Where an answer has several parts, as that of a keep-alive, the error is in one of them.
  const told: Told = typeof answer.error === 'object' && answer.error !== null ? answer.error : answer;
  const { message = String(answer.error), code = 0, grpc_code = code } = told;
  // Gateways put their status there.
  if (grpc_code >= 1 && grpc_code <= Code.unauthenticated) throw new Refusal(grpc_code, message);
  const said = `etcd: HTTP status ${status} with body '${truncate(text.trim(), 80)}'`;
  if (isOfProxy(status, hasAnswered)) throw new EngineError('unavailable', said);
  if (status === 413)
    throw new EngineError('refused', `${said}: store less data per record, or raise the proxy's size limit`, {
      reason: 'too-large',
    });
  // What etcd says of it sounds as if all was well.
  const advice = /^CommonName of client/.test(text)
    ? "with authentication enabled, etcd's JSON gateway accepts only client certificates with no common name: create one (openssl req -subj /O=copy)"
    : 'expected the JSON API of etcd 3.4 or later: use the client URL, and set enable-grpc-gateway: true if etcd uses --config-file';
  throw new EngineError('refused', `${said}: ${advice}`, { reason: reasonOfHttpRefusal(status, text) });
}

/** Empty for whatever is none. */
function objectIn(text: string): Told & { readonly error?: unknown } {
  try {
    return Object(JSON.parse(text)) as Told;
  } catch {
    return {};
  }
}

/** Of a load balancer that finds no member, has too much to do, or has waited too long for the request. Some say that they know no such page, or have one for that case. */
const isOfProxy = (status: number, hasAnswered: boolean): boolean =>
  status >= 500 || status === 408 || status === 429 || (hasAnswered && (status === 404 || status < 400));

/** At a glance, for the choice of an address. */
const looksOwn = ({ status, text }: Answer): boolean =>
  (!isOfProxy(status, true) || /"(?:header|result)"\s*:|code"\s*:\s*(?:\d|1[0-6])\b/.test(text)) && !LEARNER.test(text);

interface Told {
  readonly code?: number;
  readonly grpc_code?: number;
  readonly message?: string;
}

/** As callers are told. */
export function translated(error: Refusal): EngineError {
  const { grpcCode, message } = error;
  const details = { cause: error };
  if (/lease not found|revision of auth store is old/.test(message) || LEARNER.test(message))
    return new EngineError('unavailable', `etcd: ${message}`, { ...details, outcome: 'not-applied' });
  if (/space exceeded/.test(message)) {
    const advice = 'compact and defragment etcd, then run etcdctl alarm disarm';
    // The write that meets the quota is applied all the same.
    return new EngineError('unavailable', `etcd: ${message}: ${advice}`, details);
  }
  if (/lease TTL/.test(message)) return new EngineError('refused', `etcd: ${message}: use a shorter ttlMs`, details);
  // gRPC refuses what is very large with the code of a server that has too much to do.
  if (/too large|larger than max/.test(message))
    return new EngineError(
      'refused',
      `etcd: ${message}: store less data per record, or raise etcd's --max-request-bytes`,
      {
        ...details,
        reason: 'too-large',
      },
    );
  if (PASSING.includes(grpcCode) || STOPPING.test(message))
    return new EngineError('unavailable', `etcd: ${message}`, details);
  const isLogin = /user name is empty|invalid user ID or password|auth/.test(message);
  // Whatever goes wrong between a member's gateway and itself, before or after a write.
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
