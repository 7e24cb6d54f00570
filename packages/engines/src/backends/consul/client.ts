/**
 * The parts of Consul's HTTP API that the backend needs. Keys are read and written in transactions, so their names need
 * not fit into a URL path.
 */
import type { ConnectionOptions } from 'node:tls';
import { EngineError, type EngineErrorReason, invalid, truncate } from '../../runtime/errors/engine-error.ts';
import { Endpoints, type HttpRequest, type HttpResponse } from '../net/endpoints.ts';
import { reasonOfHttpRefusal } from '../support/drivers/server-refusals.ts';

/** A key in a response. Indexes come from one counter for the whole store. */
export interface ConsulKey {
  readonly Key: string;
  readonly Value: string | null;
  readonly Session?: string;
  readonly ModifyIndex: number;
}

export type Verb = 'get' | 'get-tree' | 'cas' | 'delete-cas' | 'delete-tree' | 'check-index' | 'lock';

export interface Operation {
  readonly Verb: Verb;
  readonly Key: string;
  readonly Value?: string;
  readonly Index?: number;
  readonly Flags?: number;
  readonly Session?: string;
}

/** If `failed` is set, the operation at that index was refused, and none was applied. */
export type Outcome = { readonly keys: readonly ConsulKey[] } | { readonly failed: number; readonly why: string };

export interface ConsulAccess {
  readonly endpoints: readonly string[];
  readonly token?: string | undefined;
  readonly tls?: ConnectionOptions | undefined;
}

/** The wait time of a blocking query. It is short, because the agent keeps waiting after the caller has cancelled. */
const WAIT_MS = 3000;
/** Consul adds up to a sixteenth as jitter. */
export const WAIT_MAX_MS: number = (WAIT_MS * 17) / 16;
const WAIT_LATE_MS = 10_000;
/** An agent accepts 200 connections from one address, for all programs together. */
const SOCKETS_MAX = 12;
/** Consul's maximum lock delay. */
const LOCK_DELAY_MAX_MS = 60_000;

/** Whether a response really comes from Consul. A proxy in front of it may use the same status, and JSON too. */
type Expected = (reply: HttpResponse) => boolean;
const responseMatching =
  (texts: Readonly<Record<number, RegExp>>): Expected =>
  ({ status, text }) =>
    texts[status]?.test(text) === true;
const OUTCOME = /^\s*\{\s*"(?:Results|Errors)"/;
const OF_TRANSACTION = responseMatching({ 200: OUTCOME, 409: OUTCOME });
const OF_CREATION = responseMatching({ 200: /^\s*\{\s*"ID"/ });
const OF_RENEWAL = responseMatching({ 200: /^\s*\[\s*\{.*"TTL"/s, 404: /^Session id / });
const OF_END = responseMatching({ 200: /^\s*(?:true|false)\s*$/ });
const OF_KEYS: Expected = ({ status, headers }) => [200, 404].includes(status) && 'x-consul-index' in headers;

/** Trims the token, since one read from a file ends with a newline. The error does not contain the token. */
function headerOf(token: string): string {
  const text = String(token).trim();
  const at = text.search(/[^\t -~\x80-\xff]/);
  if (at >= 0)
    throw invalid(
      `token contains a character that is not allowed in an HTTP header, at position ${at + 1}: check that it was copied correctly`,
    );
  return text;
}

export class ConsulClient {
  readonly #endpoints: Endpoints;
  readonly #headers: Readonly<Record<string, string>>;
  /** Whether Consul itself has ever responded, which shows that the address is right. */
  #hasResponded = false;

  constructor({ endpoints, token, tls }: ConsulAccess) {
    this.#endpoints = new Endpoints('Consul', endpoints, 'http://127.0.0.1:8500', tls, SOCKETS_MAX);
    this.#headers = token === undefined ? {} : { 'x-consul-token': headerOf(token) };
    this.#endpoints.expectOneCluster({
      request: { method: 'GET', path: '/v1/status/peers', headers: this.#headers },
      // The response is a list of the servers' addresses.
      identityIn: ({ status, text }) => (status === 200 && text.startsWith('[') ? (text.match(/"[^"]+"/g) ?? []) : []),
    });
  }

  checkOneCluster(): Promise<void> {
    return this.#endpoints.checkOneCluster();
  }

  disconnect(): void {
    this.#endpoints.disconnect();
  }

  transact(...operations: readonly Operation[]): Promise<Outcome> {
    return this.#transact(operations);
  }

  async #transact(operations: readonly Operation[], timeoutMs?: number): Promise<Outcome> {
    const isRead = operations.every(({ Verb }) => Verb.startsWith('get') || Verb === 'check-index');
    const body = JSON.stringify(operations.map((KV) => ({ KV })));
    // Without `consistent`, a deposed leader may respond before it learns of its successor.
    const path = isRead ? '/v1/txn?consistent' : '/v1/txn';
    const reply = await this.#ask({ method: 'PUT', path, body, isRepeatable: isRead, timeoutMs }, OF_TRANSACTION);
    const { Results, Errors } = JSON.parse(reply.text) as {
      Results: { KV: ConsulKey }[] | null;
      Errors: { OpIndex: number; What: string }[] | null;
    };
    const [error] = Errors ?? [];
    // Ignore quoted text, which is a key name.
    if (error !== undefined && /^[^"]*permission denied/i.test(error.What))
      throw refusal({ ...reply, status: 403, text: error.What });
    return error === undefined
      ? { keys: (Results ?? []).map(({ KV }) => KV) }
      : { failed: error.OpIndex, why: error.What };
  }

  /** Reads one key. A response after `timeoutMs` is useless to the caller. */
  async read(key: string, timeoutMs?: number): Promise<ConsulKey | undefined> {
    const outcome = await this.#transact([{ Verb: 'get', Key: key }], timeoutMs);
    return 'keys' in outcome ? lastOf(outcome.keys, key) : undefined;
  }

  async readAll(prefix: string): Promise<readonly ConsulKey[]> {
    const read = async (): Promise<readonly ConsulKey[]> => {
      const outcome = await this.transact({ Verb: 'get-tree', Key: prefix });
      return 'keys' in outcome ? outcome.keys : [];
    };
    const keys = await read();
    if (keys.length > 0) return keys;
    // The keys may be hidden from this token. A check is then refused, unless the permission has just been restored.
    await this.transact({ Verb: 'check-index', Key: prefix, Index: 0 });
    return read();
  }

  /** Lists the same keys as `readAll`, without their values if possible. */
  async keys(prefix: string): Promise<readonly string[]> {
    const path = `/v1/kv/${encodeURIComponent(prefix)}?keys&consistent`;
    // A token may be allowed to read but not to list, and some keys are not valid paths.
    const reply = await this.#ask({ method: 'GET', path, isRepeatable: true }, OF_KEYS).catch(() => undefined);
    const keys = reply?.status === 200 ? (JSON.parse(reply.text) as string[]) : [];
    return keys.length > 0 ? keys : (await this.readAll(prefix)).map(({ Key }) => Key);
  }

  /**
   * Creates a session whose keys are deleted with it, and can be locked again after `delayMs`. It has no node health
   * checks, but ends when the agent leaves.
   */
  async createSession(ttlMs: number, delayMs: number): Promise<string> {
    const LockDelay = `${Math.min(delayMs, LOCK_DELAY_MAX_MS)}ms`;
    const session = { TTL: `${ttlMs}ms`, Behavior: 'delete', LockDelay, NodeChecks: [], Name: 'quorate' };
    const call = { method: 'PUT', path: '/v1/session/create', body: JSON.stringify(session) } as const;
    return (JSON.parse((await this.#ask(call, OF_CREATION)).text) as { ID: string }).ID;
  }

  /** Renews a session and returns its TTL, or undefined if it has ended. */
  async renewSession(id: string, timeoutMs: number): Promise<number | undefined> {
    const call = { method: 'PUT', path: `/v1/session/renew/${id}`, isRepeatable: true, timeoutMs } as const;
    const { status, text } = await this.#ask(call, OF_RENEWAL);
    return status === 404 ? undefined : Number.parseInt((JSON.parse(text) as [{ TTL: string }])[0].TTL, 10);
  }

  async destroySession(id: string): Promise<void> {
    await this.#ask({ method: 'PUT', path: `/v1/session/destroy/${id}`, isRepeatable: true }, OF_END);
  }

  /** A blocking query. Resolves when the key has changed since `index`, or after the wait time. */
  async change(key: string, index: string, signal: AbortSignal): Promise<{ index: string; isThere: boolean }> {
    const path = `/v1/kv/${encodeURIComponent(key)}?index=${index}&wait=${WAIT_MS}ms`;
    const call = { method: 'GET', path, signal, timeoutMs: WAIT_MS + WAIT_LATE_MS } as const;
    const { status, headers } = await this.#ask(call, OF_KEYS);
    return { index: String(headers['x-consul-index'] ?? '0'), isThere: status === 200 };
  }

  async #ask(call: HttpRequest, isExpected: Expected): Promise<HttpResponse> {
    const isOwn = (reply: HttpResponse): boolean =>
      isExpected(reply) || !(isOfProxy(reply.status) || RETRY_LATER.includes(reply.status));
    const reply = await this.#endpoints.ask({ ...call, headers: this.#headers }, isOwn);
    if (isExpected(reply)) {
      this.#hasResponded = true;
      return reply;
    }
    const { status } = reply;
    if (this.#hasResponded && isOfProxy(status))
      throw new EngineError('unavailable', `Consul: unexpected HTTP status ${status}, probably from a proxy`);
    throw refusal(reply);
  }
}

/** Whether an unexpected status suggests a proxy that finds no agent, or serves a maintenance page. */
const isOfProxy = (status: number): boolean => status < 400 || status === 404;

/** Statuses for a request that arrived too slowly or exceeded a rate limit. */
const RETRY_LATER: readonly number[] = [408, 429];

export function refusal({ status, text }: HttpResponse): EngineError {
  const description = `Consul: ${truncate(text.trim(), 200) || `status ${status}`}`;
  if (/Session TTL/.test(text))
    return new EngineError(
      'refused',
      `${description}: choose a ttlMs in that range, and set ttlMinMs if the server's session_ttl_min is not the default`,
    );
  if (status >= 500 || RETRY_LATER.includes(status)) return new EngineError('unavailable', description);
  const advice = {
    401: 'set the token option',
    403: 'use a token with write access to sessions and to the keys under the prefix; listing needs only read access (on the command line: consul://TOKEN@host)',
    413: "store less data per record, such as a smaller result of once(), or raise the agent's size limit",
  }[status];
  return new EngineError('refused', `${description}: ${advice ?? 'check that this is the HTTP address of Consul'}`, {
    reason: reasonOfRefusal(status, text),
  });
}

/** While Consul replays its log after a restart, it can reject a valid token, or apply an outdated policy. */
function reasonOfRefusal(status: number, text: string): EngineErrorReason | undefined {
  if (text.includes('ACL not found')) return 'login-rejected';
  return /permission denied/i.test(text) ? 'permission-pending' : reasonOfHttpRefusal(status, text);
}

/**
 * Returns the result of a transaction's final `get`. A missing key fails the transaction, but one that the token may
 * not read is silently omitted.
 */
export function lastOf(keys: readonly ConsulKey[], key: string): ConsulKey {
  if (keys.at(-1)?.Key === key) return keys.at(-1)!;
  throw new EngineError(
    'refused',
    `Consul: permission denied to read ${key}: use a token with write access to the keys under the prefix`,
    { reason: 'permission-pending' },
  );
}
