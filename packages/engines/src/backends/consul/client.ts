/** The few calls of Consul's HTTP interface that an engine needs. Whatever reads or writes keys is a transaction: names need not fit into a path then. */
import type { ConnectionOptions } from 'node:tls';
import { EngineError, type EngineErrorReason, invalid, truncate } from '../../runtime/errors/engine-error.ts';
import { type Answer, Endpoints, type Question } from '../net/endpoints.ts';
import { reasonOfHttpRefusal } from '../support/server-refusals.ts';

/** Of a key in an answer. Indexes are one count for the whole store. */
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

/** `failed`: which operation was refused, so that none was carried out. */
export type Outcome = { readonly keys: readonly ConsulKey[] } | { readonly failed: number; readonly why: string };

export interface ConsulAccess {
  readonly endpoints: readonly string[];
  readonly token?: string | undefined;
  readonly tls?: ConnectionOptions | undefined;
}

/** Consul answers earlier when the key changes. Short, since it goes on waiting for who has left. */
const WAIT_MS = 3000;
/** It adds up to a sixteenth. */
export const WAIT_MAX_MS: number = (WAIT_MS * 17) / 16;
const WAIT_LATE_MS = 10_000;
/** Of the 200 that an agent gives to all programs of one address. */
const SOCKETS_MAX = 12;
/** Consul grants no more. */
const LOCK_DELAY_MAX_MS = 60_000;

/** Whether that is how Consul answers a question: whatever stands before it may have the same status, and JSON too. */
type Expected = (answer: Answer) => boolean;
const saying =
  (texts: Readonly<Record<number, RegExp>>): Expected =>
  ({ status, text }) =>
    texts[status]?.test(text) === true;
const OUTCOME = /^\s*\{\s*"(?:Results|Errors)"/;
const OF_TRANSACTION = saying({ 200: OUTCOME, 409: OUTCOME });
const OF_CREATION = saying({ 200: /^\s*\{\s*"ID"/ });
const OF_RENEWAL = saying({ 200: /^\s*\[\s*\{.*"TTL"/s, 404: /^Session id / });
const OF_END = saying({ 200: /^\s*(?:true|false)\s*$/ });
const OF_KEYS: Expected = ({ status, headers }) => [200, 404].includes(status) && 'x-consul-index' in headers;

/** One that was read from a file ends with a new line. The error does not repeat it. */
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
  /** As Consul does: so the address is right. */
  #hasAnswered = false;

  constructor({ endpoints, token, tls }: ConsulAccess) {
    this.#endpoints = new Endpoints('Consul', endpoints, 'http://127.0.0.1:8500', tls, SOCKETS_MAX);
    this.#headers = token === undefined ? {} : { 'x-consul-token': headerOf(token) };
  }

  disconnect(): void {
    this.#endpoints.disconnect();
  }

  transact(...operations: readonly Operation[]): Promise<Outcome> {
    return this.#transact(operations);
  }

  async #transact(operations: readonly Operation[], patienceMs?: number): Promise<Outcome> {
    const isRead = operations.every(({ Verb }) => Verb.startsWith('get') || Verb === 'check-index');
    const body = JSON.stringify(operations.map((KV) => ({ KV })));
    // Without `consistent` a leader that has been replaced may answer, and does not know it.
    const path = isRead ? '/v1/txn?consistent' : '/v1/txn';
    const answer = await this.#ask({ method: 'PUT', path, body, isRepeatable: isRead, patienceMs }, OF_TRANSACTION);
    const { Results, Errors } = JSON.parse(answer.text) as {
      Results: { KV: ConsulKey }[] | null;
      Errors: { OpIndex: number; What: string }[] | null;
    };
    const [error] = Errors ?? [];
    // What it quotes is a key.
    if (error !== undefined && /^[^"]*permission denied/i.test(error.What))
      throw refusal({ ...answer, status: 403, text: error.What });
    return error === undefined
      ? { keys: (Results ?? []).map(({ KV }) => KV) }
      : { failed: error.OpIndex, why: error.What };
  }

  /** `patienceMs`: what comes later is of no use. */
  async read(key: string, patienceMs?: number): Promise<ConsulKey | undefined> {
    const outcome = await this.#transact([{ Verb: 'get', Key: key }], patienceMs);
    return 'keys' in outcome ? lastOf(outcome.keys, key) : undefined;
  }

  async readAll(prefix: string): Promise<readonly ConsulKey[]> {
    const read = async (): Promise<readonly ConsulKey[]> => {
      const outcome = await this.transact({ Verb: 'get-tree', Key: prefix });
      return 'keys' in outcome ? outcome.keys : [];
    };
    const keys = await read();
    if (keys.length > 0) return keys;
    // They may be hidden from the token. A check is refused then, unless its right has just come back.
    await this.transact({ Verb: 'check-index', Key: prefix, Index: 0 });
    return read();
  }

  /** Those of `readAll`, without fetching their values where that is possible. */
  async keys(prefix: string): Promise<readonly string[]> {
    const path = `/v1/kv/${encodeURIComponent(prefix)}?keys&consistent`;
    // A token may be allowed to read and not to list, and some keys make no path.
    const answer = await this.#ask({ method: 'GET', path, isRepeatable: true }, OF_KEYS).catch(() => undefined);
    const keys = answer?.status === 200 ? (JSON.parse(answer.text) as string[]) : [];
    return keys.length > 0 ? keys : (await this.readAll(prefix)).map(({ Key }) => Key);
  }

  /** A session whose keys are gone with it, and free after `delayMs`. It does not depend on the health of the agent's machine, but ends when the agent leaves. */
  async createSession(ttlMs: number, delayMs: number): Promise<string> {
    const LockDelay = `${Math.min(delayMs, LOCK_DELAY_MAX_MS)}ms`;
    const session = { TTL: `${ttlMs}ms`, Behavior: 'delete', LockDelay, NodeChecks: [], Name: 'quorate' };
    const question = { method: 'PUT', path: '/v1/session/create', body: JSON.stringify(session) } as const;
    return (JSON.parse((await this.#ask(question, OF_CREATION)).text) as { ID: string }).ID;
  }

  /** Gives the time for which it was made, and now is again; undefined when it is over. */
  async renewSession(id: string, patienceMs: number): Promise<number | undefined> {
    const question = { method: 'PUT', path: `/v1/session/renew/${id}`, isRepeatable: true, patienceMs } as const;
    const { status, text } = await this.#ask(question, OF_RENEWAL);
    return status === 404 ? undefined : Number.parseInt((JSON.parse(text) as [{ TTL: string }])[0].TTL, 10);
  }

  async destroySession(id: string): Promise<void> {
    await this.#ask({ method: 'PUT', path: `/v1/session/destroy/${id}`, isRepeatable: true }, OF_END);
  }

  /** Resolves when the key is another than at `index`, or after a while, with its present index and whether it is there. */
  async change(key: string, index: string, signal: AbortSignal): Promise<{ index: string; isThere: boolean }> {
    const path = `/v1/kv/${encodeURIComponent(key)}?index=${index}&wait=${WAIT_MS}ms`;
    const question = { method: 'GET', path, signal, patienceMs: WAIT_MS + WAIT_LATE_MS } as const;
    const { status, headers } = await this.#ask(question, OF_KEYS);
    return { index: String(headers['x-consul-index'] ?? '0'), isThere: status === 200 };
  }

  async #ask(question: Question, isExpected: Expected): Promise<Answer> {
    const isOwn = (answer: Answer): boolean =>
      isExpected(answer) || !(isOfProxy(answer.status) || LATER.includes(answer.status));
    const answer = await this.#endpoints.ask({ ...question, headers: this.#headers }, isOwn);
    if (isExpected(answer)) {
      this.#hasAnswered = true;
      return answer;
    }
    const { status } = answer;
    if (this.#hasAnswered && isOfProxy(status))
      throw new EngineError('unavailable', `Consul: unexpected HTTP status ${status}, probably from a proxy`);
    throw refusal(answer);
  }
}

/** Of an answer that is not as expected: a proxy that finds no agent, or shows its page for times of maintenance. */
const isOfProxy = (status: number): boolean => status < 400 || status === 404;

/** The request took too long to arrive, or was one too many. */
const LATER: readonly number[] = [408, 429];

export function refusal({ status, text }: Answer): EngineError {
  const said = `Consul: ${truncate(text.trim(), 200) || `status ${status}`}`;
  if (/Session TTL/.test(text))
    return new EngineError(
      'refused',
      `${said}: choose a ttlMs in that range, and set ttlMinMs if the server's session_ttl_min is not the default`,
    );
  if (status >= 500 || LATER.includes(status)) return new EngineError('unavailable', said);
  const advice = {
    401: 'set the token option',
    403: 'use a token with write access to sessions and to the keys under the prefix; listing needs only read access (on the command line: consul://TOKEN@host)',
    413: "store less data per record, such as a smaller result of once(), or raise the agent's size limit",
  }[status];
  return new EngineError('refused', `${said}: ${advice ?? 'check that this is the HTTP address of Consul'}`, {
    reason: reasonOfRefusal(status, text),
  });
}

/** While Consul replays its log after a restart, it can reject a valid token, or apply an outdated policy. */
function reasonOfRefusal(status: number, text: string): EngineErrorReason | undefined {
  if (text.includes('ACL not found')) return 'login-rejected';
  return /permission denied/i.test(text) ? 'permission-pending' : reasonOfHttpRefusal(status, text);
}

/** Of a transaction that ends with a `get` of that key. One that is absent fails; one that the token may not read is left out. */
export function lastOf(keys: readonly ConsulKey[], key: string): ConsulKey {
  if (keys.at(-1)?.Key === key) return keys.at(-1)!;
  throw new EngineError(
    'refused',
    `Consul: permission denied to read ${key}: use a token with write access to the keys under the prefix`,
    { reason: 'permission-pending' },
  );
}
