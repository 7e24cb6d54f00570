/** What an idempotent request gets, whatever the framework: draft-ietf-httpapi-idempotency-key-header-07, section 2. */

import type { Coordinator } from '../../coordinator.ts';
import type { Claim } from '../../features/once/claims.ts';
import { EngineError, invalid, isEngineError, shown } from '../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { checkAbove, checkFunction, NAME_MAX_BYTES, warnIfMisread } from '../../runtime/validation/arguments.ts';
import { type Answer, after, without } from './answer.ts';
import { acceptable } from './codings.ts';
import { addLayer, isSame, layersOf, warnOfNesting, warnOfOwnClaim } from './layers.ts';
import type { Upload, UploadRead } from './uploads.ts';
import { warnOnce } from './warn-once.ts';

export type { Answer } from './answer.ts';

/** Options of the `idempotency` middleware. */
export interface IdempotencyOptions {
  /** Whether POST and PATCH requests without an `Idempotency-Key` are rejected with 400. Default false. */
  readonly required?: boolean | undefined;
  /**
   * Returns the caller's identity, such as a user id, so that each caller has separate keys. It receives the request in
   * Express and Fastify, and the context in Hono.
   *
   * By default all callers share the keys, and a response is replayed only for the same `Authorization` and `Cookie`
   * headers; other requests get 422. Set `sender` if those headers can change between retries, or if callers are
   * identified by something else, such as an API key header.
   */
  // biome-ignore lint/suspicious/noExplicitAny: the request of a framework that is not imported here
  readonly sender?: ((request: any) => string | Promise<string>) | undefined;
  /**
   * If this process crashes during a request, retries get 409 for this many milliseconds, and then 500. Default 10,000.
   */
  readonly ttlMs?: number | undefined;
  /**
   * Minimum time to keep a response, in milliseconds. After its deletion the key counts as new. Unlimited by default.
   */
  readonly keepMs?: number | undefined;
  /**
   * Maximum size of a stored response body, in bytes. A larger response is sent but not stored, and a retry gets 500.
   * The default, 380 MiB, is also the maximum.
   */
  readonly answerMaxBytes?: number | undefined;
  /**
   * Also store responses that invite a retry: 408, 425, 429, 503, and errors with `Retry-After`. Enable it if a handler
   * can pass on such an error after it has done some work; the client then needs a new key. Default false, which frees
   * the key.
   */
  readonly keepsAll?: boolean | undefined;
}

type Credentials = readonly [authorization: unknown, cookie: unknown];

export interface Asked {
  readonly method: string;
  /** Path and query. */
  readonly url: string;
  readonly key: string | undefined;
  /** Its `Accept-Encoding`. */
  readonly accepted?: string | undefined;
  /** Its `Authorization` and `Cookie` headers, which identify the caller when there is no `sender`. */
  readonly credentials?: Credentials | undefined;
  /** What there is one of for a request, whoever handles it. */
  readonly exchange: object;
  /** What `sender` gets. */
  readonly request: unknown;
  /** As it came, or as a parser has left it. */
  readonly body: unknown;
  /** In place of `body`, where that is still to be read. */
  readonly upload?: Upload | undefined;
  /** The headers that earlier middleware has given its answer: they belong to this request, and it gives them to a repetition anew. */
  readonly preset?: Answer['headers'] | undefined;
}

/** The right to carry a request out. */
export interface Claimed {
  readonly key: Claim;
  readonly answerMaxBytes: number;
  readonly keepsAll: boolean;
  readonly preset: Answer['headers'];
  readonly uploadRead: (() => UploadRead | undefined) | undefined;
  /** Digest of the request's credentials. Undefined when `sender` identifies the caller. */
  readonly caller: string | undefined;
}

interface Kept extends Answer {
  readonly upload?: UploadRead | undefined;
  /** Digest of the first request's credentials. Absent if it had a `sender`, or was stored by an earlier version. */
  readonly caller?: string | undefined;
}

/** Undefined: none of our business. An answer: send that. A claim: carry it out and `keepAnswer`. */
export type Verdict = undefined | { readonly answer: Answer } | { readonly claim: Claimed };

/** The base64 of more would be longer than a string can be. */
const ANSWER_MAX_BYTES = 380 * 2 ** 20;
/** Longer ones are no keys. */
const KEY_MAX_CHARS = 255;
/** The others may be repeated anyway. */
export const isConcerned = (method: string): boolean => method === 'POST' || method === 'PATCH';
/** Request Timeout, Too Early, Too Many Requests, Service Unavailable: nothing was done, and one should come again. */
const UNDONE = [408, 425, 429, 503];
/** Of the connection, or made anew with each answer. */
const OWN_HEADERS = [
  ...['connection', 'http2-settings', 'keep-alive', 'proxy-connection', 'te', 'transfer-encoding', 'upgrade'],
  ...['content-length', 'date', 'trailer'],
];
/** Lists of which Node.js takes only one line over HTTP/2. */
const IN_ONE_LINE = /^content-(?:language|encoding)$/i;
const isKept = ([name]: readonly [string, string]): boolean => !OWN_HEADERS.includes(name.toLowerCase());

const judged = new WeakSet<object>();

/** Whether any `idempotency` has seen its key. */
export const wasJudged = (exchange: object): boolean => judged.has(exchange);

export function checkIdempotency(options: IdempotencyOptions): void {
  const { required, sender, ttlMs, keepMs, answerMaxBytes, keepsAll } = options;
  warnIfMisread('required', required, required === true);
  if (keepsAll !== undefined && typeof keepsAll !== 'boolean')
    throw invalid(`keepsAll must be true or false, not ${shown(keepsAll)}`);
  if (sender !== undefined) checkFunction('sender', sender);
  if (ttlMs !== undefined) checkAbove('ttlMs', ttlMs, 0);
  if (keepMs !== undefined) checkAbove('keepMs', keepMs, 0);
  if (answerMaxBytes !== undefined && answerMaxBytes !== Number.POSITIVE_INFINITY)
    checkAbove('answerMaxBytes', answerMaxBytes, 0);
}

export async function judge<Tx>(shared: Coordinator<Tx>, asked: Asked, options: IdempotencyOptions): Promise<Verdict> {
  if (asked.key !== undefined) judged.add(asked.exchange);
  const verdict = await verdictOn(shared, asked, options);
  return verdict !== undefined && 'answer' in verdict ? { answer: after(asked.preset ?? [], verdict.answer) } : verdict;
}

async function verdictOn<Tx>(shared: Coordinator<Tx>, asked: Asked, options: IdempotencyOptions): Promise<Verdict> {
  const { method, url, body, exchange, upload, preset = [] } = asked;
  if (!isConcerned(method)) return undefined;
  const key = asked.key === undefined ? undefined : keyIn(asked.key);
  if (key === undefined && options.required !== true) return undefined;
  if (key === undefined || key === '' || key.length > KEY_MAX_CHARS) {
    const detail = `Send an Idempotency-Key of 1 to ${KEY_MAX_CHARS} characters. Use a new key for each request, and the same key for its retries.`;
    return { answer: problem(400, 'Idempotency-Key is missing or invalid', detail) };
  }
  const before = layersOf(exchange);
  // Senders that an earlier one has told apart stay apart.
  const sender = (await senderOf(asked, options)) ?? before.find(({ hasSender }) => hasSender)?.name ?? '';
  const name = nameOf(sender, key);
  const layer = { shared, name, options, hasSender: sender !== '' };
  for (const outer of before) warnOfNesting(outer, layer);
  if (before.some((outer) => isSame(outer, layer))) return undefined;
  // Credentials are not part of the record's name, or a retry with a refreshed token would run the handler again.
  // The name salts the digest, so that stored records do not reveal which requests had the same credentials.
  const isIdentified = options.sender !== undefined || layer.hasSender;
  const caller = isIdentified ? undefined : fingerprintOf([name, ...(asked.credentials ?? [undefined, undefined])]);
  try {
    const { ttlMs, keepMs, keepsAll = false } = options;
    const answerMaxBytes = Math.min(options.answerMaxBytes ?? ANSWER_MAX_BYTES, ANSWER_MAX_BYTES);
    const claim = await shared.claim(name, fingerprintOf([method, url, body]), ttlMs, keepMs, encode(BROKEN_OFF));
    if (typeof claim === 'string') return { answer: await again(decode(claim), asked, caller) };
    addLayer(exchange, layer);
    return { claim: { key: claim, answerMaxBytes, keepsAll, preset, caller, uploadRead: upload?.follow() } };
  } catch (error) {
    if (!isEngineError(error)) throw error;
    const { code } = error;
    if (code === 'in-progress' && before.some((outer) => outer.name === name)) warnOfOwnClaim(layer);
    if (code === 'in-progress')
      return { answer: problem(409, 'The first request is in progress', 'Retry shortly to receive its response.') };
    if (code === 'mismatch') return { answer: ANOTHER };
    throw error.retryable || code === 'closed' ? comeAgain(error) : error;
  }
}

/** As it is, where it fits. */
function nameOf(sender: unknown, key: string): string {
  const name = `request ${JSON.stringify([sender, key])}`;
  return Buffer.byteLength(name) <= NAME_MAX_BYTES ? name : `request ${fingerprintOf([name])}`;
}

async function again(kept: Kept, { upload, accepted }: Asked, caller: string | undefined): Promise<Answer> {
  const { upload: first, caller: firstCaller, ...answer } = kept;
  if (caller !== undefined && firstCaller !== undefined && caller !== firstCaller) return OTHER_CREDENTIALS;
  const isAnother = first !== undefined && upload !== undefined && !(await upload.isSameAs(first));
  if (!isAnother) return acceptable(answer, accepted);
  return first.mayBeCut === true ? BROKEN_OFF : ANOTHER;
}

/** What is no name would be the same for all, and they would get each other's answers. */
async function senderOf({ request }: Asked, options: IdempotencyOptions): Promise<unknown> {
  const { sender } = options;
  if (sender === undefined) return undefined;
  const name: unknown = await sender.call(options, request);
  if (typeof name === 'bigint') return String(name);
  if ([undefined, 'null', '{}', '[]'].includes(JSON.stringify(name)))
    throw invalid(
      `sender must return a string, such as a user id, not ${shown(name)}: add the idempotency middleware after authentication, and return '' for anonymous requests`,
    );
  if (JSON.stringify(name).startsWith('{'))
    warnOnce(
      sender,
      'sender returned an object, so a retry runs again if any of its fields has changed: return its id instead',
    );
  return name;
}

/** Nothing was done. By these properties Express, Fastify and Hono answer with 503 and not with 500, unless the application has an answer of its own. */
function comeAgain(error: EngineError): EngineError {
  const headers = { 'retry-after': '1' };
  const getResponse = (): Response => new Response('Service Unavailable', { status: 503, headers });
  // A copy: the same error may reach a handler that has done some of its work, whose 503 would give its key back.
  const { code, reason, message, retryable, outcome, retryAfterMs, cause } = error;
  const details = { reason, retryable, outcome, cause, ...(retryAfterMs !== undefined && { retryAfterMs }) };
  return Object.assign(new EngineError(code, message, details), { status: 503, statusCode: 503, headers, getResponse });
}

/** To be called before the answer is sent, so that whoever has seen it can rely on it. */
export async function keepAnswer(claim: Claimed, answer: Answer): Promise<void> {
  const { key, answerMaxBytes, keepsAll, preset, caller, uploadRead } = claim;
  const upload = uploadRead?.();
  const kept = { ...without(preset, answer), upload, caller };
  const instead = encode({ ...TOO_LARGE, upload, caller });
  const fits = answer === BROKEN_OFF || answer.body.length <= answerMaxBytes;
  const isUndone = !keepsAll && invitesRepeat(kept);
  // The work is done: its sender gets the answer, also when nobody else will.
  await (isUndone ? key.drop() : key.keep(fits ? encode(kept) : instead, instead)).catch(() => {});
}

/** Who comes again with the key, as the answer says, would get the same one for ever. All other errors are answers, as the draft has it: some of the work may have been done. */
export function invitesRepeat({ status, headers }: Answer): boolean {
  return UNDONE.includes(status) || (status >= 400 && headers.some(([name]) => name.toLowerCase() === 'retry-after'));
}

/** Headers as Node.js has them. */
export const headersOf = (headers: Readonly<Record<string, unknown>>): [string, string][] =>
  Object.entries(headers).flatMap(([name, value]) =>
    value === undefined ? [] : [value].flat().map((each): [string, string] => [name, String(each)]),
  );

/** For frameworks that take several values of a name as a list. */
export function headerLists({ headers }: Answer): Map<string, string | string[]> {
  const lists = new Map<string, string[]>();
  for (const [anyCase, value] of headers) {
    const name = [...lists.keys()].find((each) => each.toLowerCase() === anyCase.toLowerCase()) ?? anyCase;
    lists.set(name, [...(lists.get(name) ?? []), value]);
  }
  return new Map(
    [...lists].map(([name, values]) => [
      name,
      values.length === 1 || IN_ONE_LINE.test(name) ? values.join(', ') : values,
    ]),
  );
}

/** For who asks again after an answer that never came to its end. */
export const BROKEN_OFF: Answer = problem(
  500,
  'The first request was interrupted',
  'It may have been partly processed.',
);

/** For who asks again after one that the engine has refused to keep. */
const TOO_LARGE: Answer = problem(
  500,
  'The first response was not stored',
  'The request was processed, but its response was too large to store.',
);

const ANOTHER = problem(422, 'Idempotency-Key was used for another request', 'Use a new key for each request.');

const OTHER_CREDENTIALS = problem(
  422,
  'Idempotency-Key was used with different credentials',
  'A request with this key was already processed. Its response is replayed only for the same Authorization and Cookie headers.',
);

function problem(status: number, title: string, detail: string): Answer {
  const body = Buffer.from(JSON.stringify({ title, status, detail }));
  const retry = status === 409 ? [['retry-after', '1'] as const] : [];
  return { status, headers: [['content-type', 'application/problem+json'], ...retry], body };
}

const encode = ({ status, headers, body, upload, caller }: Kept): string =>
  JSON.stringify({
    status,
    headers: headers.filter(isKept),
    body: Buffer.from(body).toString('base64'),
    upload,
    caller,
  });

function decode(reply: string): Kept {
  const { status, headers, body, upload, caller } = JSON.parse(reply) as Omit<Kept, 'body'> & { body: string };
  return {
    status,
    headers: [...headers.filter(isKept), ['idempotent-replayed', 'true']],
    body: Buffer.from(body, 'base64'),
    upload,
    caller,
  };
}

/** The draft has it as a string of RFC 8941, in quotes and perhaps with parameters; most clients leave these out. A layer that repeats a request may add the header once more. */
function keyIn(header: string): string {
  // Its commas may be its own. No more than twice the longest key is looked at, or a long header would take quadratic time.
  const sent = /^(\S.{0,511}?)(?:, ?\1)+$/.exec(header)?.[1] ?? header;
  const keys = new Set(sent.split(',').map((line) => unquoted(line.trim())));
  return keys.size === 1 ? [...keys][0]! : unquoted(sent);
}

const unquoted = (item: string): string => (/^"((?:[^"\\]|\\.)*)";/.exec(item) ?? /^"(.*)"$/.exec(item))?.[1] ?? item;
