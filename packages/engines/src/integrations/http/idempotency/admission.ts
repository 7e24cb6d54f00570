/**
 * Decides whether a request runs its handler, independently of the framework. It follows section 2 of
 * draft-ietf-httpapi-idempotency-key-header-07.
 */
import type { Coordinator } from '../../../coordinator.ts';
import { TTL_MS } from '../../../features/lock/ttl.ts';
import type { Claim } from '../../../features/once/claims.ts';
import { storedFingerprintOf } from '../../../features/once/record.ts';
import type { TransactionClaim } from '../../../features/once/request-keys.ts';
import { EngineError, invalid, isEngineError, shown } from '../../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import type { RequestClaim } from './completion.ts';
import { exchangeOf, transactionsOf } from './exchange.ts';
import { KEY_MAX_CHARS, keyIn, storageKey } from './keys.ts';
import { claimsSameKey, conflictBetween } from './layers.ts';
import type { IdempotencyOptions } from './options.ts';
import { IN_PROGRESS, INTERRUPTED, INVALID_KEY, OTHER_CREDENTIALS, OTHER_REQUEST } from './problems.ts';
import { canonicalFingerprint } from './request-body/canonical.ts';
import type { Upload } from './request-body/uploads.ts';
import { forAcceptEncoding } from './response/codings.ts';
import { withCodec } from './response/encoded-claim.ts';
import { type HeaderList, type HttpResponse, withPreset } from './response/http-response.ts';
import { StoreLimit } from './response/store-limit.ts';
import { replayOf, type StoredResponse, storedForm } from './response/stored-response.ts';

export interface IncomingRequest {
  readonly method: string;
  /** The path and query. */
  readonly url: string;
  /** The `Idempotency-Key` header. */
  readonly key: string | undefined;
  readonly contentType?: string | undefined;
  readonly acceptEncoding?: string | undefined;
  /** Earlier releases stored a digest of these headers with a response that had no `sender`. */
  readonly credentials?: readonly [authorization: unknown, cookie: unknown] | undefined;
  /** The owner of the request's `Exchange`. */
  readonly exchange: object;
  /** The framework's request object, which `sender` and `requestTransaction()` receive. */
  readonly request: unknown;
  /** The raw body, or a comparable form of the parsed one. */
  readonly body: unknown;
  /** Replaces `body` if the handler reads it as a stream. */
  readonly upload?: Upload | undefined;
  /**
   * The response headers that earlier middleware has set. They are not stored, because it sets them for a retry too.
   */
  readonly preset?: HeaderList | undefined;
}

/** Undefined: pass the request on. `response`: send it. `claim`: run the handler, and then complete the claim. */
export type Admission = undefined | { readonly response: HttpResponse } | { readonly claim: RequestClaim };

/** After its client has left, a handler may keep responding for this multiple of `ttlMs`, for the sake of a retry. */
const ORPHAN_TTLS = 6;
const REPLY_IF_UNFINISHED = storedForm(INTERRUPTED);

/** The other methods are idempotent by definition. */
export const appliesTo = (method: string): boolean => method === 'POST' || method === 'PATCH';

export const warnOnce = <Tx>(shared: Coordinator<Tx>, message: string): void =>
  shared.requestKeys.warnings.once('QUORATE_IDEMPOTENCY', message);

export async function admit<Tx>(
  shared: Coordinator<Tx>,
  request: IncomingRequest,
  options: IdempotencyOptions,
): Promise<Admission> {
  if (!appliesTo(request.method)) return undefined;
  let admission: Admission;
  if (request.key !== undefined) admission = await admitWithKey(shared, request, keyIn(request.key), options);
  else if (options.required === true) admission = { response: INVALID_KEY };
  else if (options.transaction === true && !transactionsOf(request.request as object).has(shared)) {
    const transaction = await shared.requestKeys.beginWithoutKey().catch((error) => Promise.reject(asRefusal(error)));
    admission = { claim: { ...requestClaim(shared, request, options, transaction), hasKey: false } };
  }
  if (admission === undefined || 'claim' in admission) return admission;
  return { response: withPreset(request.preset ?? [], admission.response) };
}

async function admitWithKey<Tx>(
  shared: Coordinator<Tx>,
  request: IncomingRequest,
  key: string,
  options: IdempotencyOptions,
): Promise<Admission> {
  const exchange = exchangeOf(request.exchange);
  const { layers } = exchange;
  exchange.hasSeenKey = true;
  if (key === '' || key.length > KEY_MAX_CHARS) return { response: INVALID_KEY };
  const sender = await senderOf(request, options);
  const name = storageKey(sender, key);
  const layer = { shared, name, options, hasSender: sender !== '' };
  for (const outer of layers) {
    const conflict = conflictBetween(outer, layer);
    if (conflict !== undefined) warnOnce(shared, conflict);
  }
  if (layers.some((outer) => claimsSameKey(outer, layer))) return undefined;
  try {
    const claim = withCodec(shared.context, await claimName(shared, name, request, options));
    if (typeof claim === 'string') return { response: await replay(replayOf(claim), request, name) };
    layers.push(layer);
    return {
      claim: { ...requestClaim(shared, request, options, claim), uploadRead: request.upload?.follow() },
    };
  } catch (error) {
    const code = isEngineError(error) ? error.code : undefined;
    if (code === 'mismatch') return { response: OTHER_REQUEST };
    if (code !== 'in-progress') throw asRefusal(error);
    if (layers.some((outer) => outer.name === name))
      warnOnce(
        shared,
        'two idempotency middlewares claim the same key on one server, so every request gets 409: pass the same coordinator to both',
      );
    return { response: IN_PROGRESS };
  }
}

function claimName<Tx>(
  { requestKeys, context }: Coordinator<Tx>,
  name: string,
  { method, url, contentType = '', body }: IncomingRequest,
  { transaction, rerunAfterCrash, keepMs, ttlMs }: IdempotencyOptions,
): Promise<string | Claim | TransactionClaim<Tx>> {
  const canonical = canonicalFingerprint(method, url, contentType, body);
  const request = {
    key: name,
    fingerprint: storedFingerprintOf(context.values, fingerprintOf([method, url, body]), canonical),
    retention: requestKeys.retention(keepMs),
    replyIfUnfinished: rerunAfterCrash === true ? undefined : REPLY_IF_UNFINISHED,
  };
  return transaction === true ? requestKeys.claimInTransaction(request) : requestKeys.claim(request, ttlMs);
}

function requestClaim<Tx>(
  shared: Coordinator<Tx>,
  request: IncomingRequest,
  options: IdempotencyOptions,
  key: Claim | TransactionClaim<Tx>,
): RequestClaim {
  const isTransaction = 'tx' in key;
  const limit = shared.context.state(StoreLimit);
  if (isTransaction) transactionsOf(request.request as object).set(shared, key.tx);
  return {
    key,
    hasKey: true,
    isTransaction,
    run: isTransaction ? key.run : callDirectly,
    exchange: exchangeOf(request.exchange),
    warnings: shared.requestKeys.warnings,
    limit,
    bodyMaxBytes: limit.bodyMaxBytes(options.answerMaxBytes),
    orphanMs: Math.min(Math.ceil(ORPHAN_TTLS * (options.ttlMs ?? TTL_MS)), 2 ** 31 - 1),
    keepsAll: options.keepsAll === true,
    preset: request.preset ?? [],
  };
}

const callDirectly = <T>(handler: () => T): T => handler();

async function replay(
  stored: StoredResponse,
  { upload, acceptEncoding, credentials = [undefined, undefined] }: IncomingRequest,
  name: string,
): Promise<HttpResponse> {
  const { upload: firstUpload, caller: firstCaller, ...response } = stored;
  if (firstCaller !== undefined && firstCaller !== fingerprintOf([name, ...credentials])) return OTHER_CREDENTIALS;
  const hasOtherBody = firstUpload !== undefined && upload !== undefined && !(await upload.isSameAs(firstUpload));
  if (!hasOtherBody) return forAcceptEncoding(response, acceptEncoding);
  return firstUpload.mayBeCut === true ? INTERRUPTED : OTHER_REQUEST;
}

async function senderOf({ request }: IncomingRequest, options: IdempotencyOptions): Promise<unknown> {
  const sender: unknown = await options.sender(request);
  if (typeof sender === 'bigint') return String(sender);
  const text: string | undefined = JSON.stringify(sender);
  // These would be the same for all callers, so one caller could receive another's response.
  if (text === undefined || ['null', '{}', '[]'].includes(text))
    throw invalid(
      `sender must return a string, such as a user id, not ${shown(sender)}: add the idempotency middleware after authentication, and return '' for anonymous requests`,
    );
  if (text.startsWith('{'))
    throw invalid('sender returned an object, so a retry would run again if any of its fields changed: return its id');
  return sender;
}

/** Adds the properties with which Express, Fastify and Hono turn a transient error into a 503 instead of a 500. */
function asRefusal(error: unknown): unknown {
  if (!isEngineError(error) || !(error.retryable || error.code === 'closed')) return error;
  const headers = { 'retry-after': '1' };
  const getResponse = (): Response => new Response('Service Unavailable', { status: 503, headers });
  // Copy it, because the same object may reach a handler that has done some work, and whose 503 would free its key.
  const { code, reason, message, retryable, outcome, retryAfterMs, cause } = error;
  const details = { reason, retryable, outcome, cause, ...(retryAfterMs !== undefined && { retryAfterMs }) };
  return Object.assign(new EngineError(code, message, details), { status: 503, statusCode: 503, headers, getResponse });
}
