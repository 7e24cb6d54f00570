/** The four endpoints of KV Connect. */
import { once } from 'node:events';
import { AUDITED_KEYS_MAX, type Audit, type AuditEntry, auditedKvKey, auditedMutations } from '@quorate/cluster/core';
import { type KvCommitResult, type KvEnv, KvError, type KvScan, type KvStore, watchStore } from '@quorate/cluster/kv';
import type { Log } from '@quorate/env';
import { reasonOf } from '@quorate/patterns/base';
import { pathOf } from '../http/target.ts';
import { type Request, type Response, receiveBody, send, sendText } from './exchange.ts';
import { type Login, type Logins, type Peer, userIn } from './logins.ts';
import { decodeAtomicWrite, decodeMetadataRequest, decodeSnapshotRead, decodeWatch } from './requests.ts';
import { encodeRead, encodeWatchFrame, encodeWrite, STATUS_OF } from './responses.ts';

const DATA_PATH = '/kv';
const ROUTES: ReadonlyMap<string, Command> = new Map([
  ['/', 'login'],
  [`${DATA_PATH}/snapshot_read`, 'kv-read'],
  [`${DATA_PATH}/atomic_write`, 'kv-commit'],
  [`${DATA_PATH}/watch`, 'kv-watch'],
] as const);
type Command = 'login' | 'kv-read' | 'kv-commit' | 'kv-watch';

const PROTOBUF = 'application/x-protobuf';
const METADATA_LIFETIME_MS = 24 * 3_600_000;
const WATCHES_MAX = 10_000;
const KEEP_ALIVE_MS = 5000;
const KEEP_ALIVE_FRAME = Buffer.alloc(4);

export interface ServiceOptions {
  readonly env: KvEnv & { readonly log: Log };
  readonly logins: Logins;
  readonly databaseId: string;
  readonly audit: Audit | undefined;
}

export class KvConnectService {
  readonly #options: ServiceOptions;
  readonly #watches = new Set<AbortController>();

  constructor(options: ServiceOptions) {
    this.#options = options;
  }

  /** Never rejects. */
  async handle(request: Request, response: Response, peer: Peer): Promise<void> {
    const command = ROUTES.get(pathOf(request.url ?? '/'));
    if (command === undefined || request.method !== 'POST')
      return sendText(
        response,
        command === undefined ? 404 : 405,
        'this port serves KV Connect: pass its URL, without a path, to Deno.openKv()',
      );
    const token = Buffer.from(
      /^bearer +(.*)$/i.exec(request.headers.authorization ?? '')?.[1] ?? '',
      'latin1',
    ).toString();
    let login: Login | undefined;
    let body: Buffer | undefined;
    try {
      login = await this.#options.logins.authenticate(token, peer);
      body = await receiveBody(request);
      if (command === 'login') send(response, 200, 'application/json', this.#metadata(body, token));
      else if (command === 'kv-read') send(response, 200, PROTOBUF, await this.#read(body, login.store));
      else if (command === 'kv-commit') send(response, 200, PROTOBUF, await this.#write(body, login, peer));
      else await this.#watch(body, login.store, response);
    } catch (error) {
      const status = error instanceof KvError ? (STATUS_OF[error.code] ?? 503) : 500;
      const entry = { protocol: 'kv-connect', address: peer.address, error: reasonOf(error) } as const;
      if (status === 401) this.#options.audit?.({ ...entry, user: login?.user ?? userIn(token), command: 'login' });
      if (status === 403) this.#options.audit?.({ ...entry, user: login?.user, command, ...keysIn(command, body) });
      if (status === 500) this.#options.env.log.error('KV Connect request failed', { command, error: entry.error });
      sendText(response, status, entry.error);
    }
  }

  /** Ends all watches. Their clients reconnect. */
  endWatches(): void {
    for (const watch of this.#watches) watch.abort();
  }

  /** The token for the data path is the client's own, so it works on every node and ends with the password. */
  #metadata(body: Buffer, token: string): Buffer {
    const { env, databaseId } = this.#options;
    const endpoints = [{ url: DATA_PATH, consistency: 'strong' }];
    const expiresAt = new Date(env.clock.wall() + METADATA_LIFETIME_MS).toISOString();
    return Buffer.from(
      JSON.stringify({ version: decodeMetadataRequest(body), databaseId, endpoints, token, expiresAt }),
    );
  }

  async #read(body: Buffer, store: KvStore): Promise<Buffer> {
    const scans = decodeSnapshotRead(body);
    const nonEmpty = scans.filter(({ start, end }) => Buffer.compare(start, end) < 0);
    const pages = nonEmpty.length === 0 ? [] : await readPermitted(store, nonEmpty);
    let next = 0;
    return encodeRead(scans.map((scan) => (scan === nonEmpty[next] ? pages[next++]! : [])));
  }

  async #write(body: Buffer, { store, user }: Login, { address }: Peer): Promise<Buffer> {
    const write = decodeAtomicWrite(body);
    let result: KvCommitResult | undefined;
    let error: string | undefined;
    try {
      result = await store.commit(write);
    } catch (failure) {
      // An error status would make the client send the write again.
      if (failure instanceof KvError && failure.outcome === 'not-applied') throw failure;
      error = reasonOf(failure);
    }
    const { audit } = this.#options;
    if (audit !== undefined && result?.kind !== 'check-failed' && write.mutations.length > 0) {
      const changes = auditedMutations(write.mutations, ({ key }) => key);
      audit({ protocol: 'kv-connect', address, user, command: 'kv-commit', ...changes, error });
    }
    return encodeWrite(result);
  }

  /** Rejects only before the first frame, while the status can still be set. */
  async #watch(body: Buffer, store: KvStore, response: Response): Promise<void> {
    const keys = decodeWatch(body);
    if (this.#watches.size >= WATCHES_MAX)
      throw new KvError('unavailable', `this node already has ${WATCHES_MAX} watches`);
    const stop = new AbortController();
    const { signal } = stop;
    this.#watches.add(stop);
    response.once('close', () => stop.abort());
    let hasBegun = false;
    const keepAlive = setInterval(() => hasBegun && response.write(KEEP_ALIVE_FRAME), KEEP_ALIVE_MS);
    try {
      for await (const entries of watchStore(store, this.#options.env, keys, signal)) {
        if (!hasBegun) response.writeHead(200, { 'content-type': 'application/octet-stream' });
        const hasRoom = response.write(encodeWatchFrame(entries));
        hasBegun = true;
        if (!hasRoom) await once(response, 'drain', { signal });
      }
      if (!hasBegun) throw new KvError('closed', 'the node is stopping');
    } catch (error) {
      // Otherwise the client reconnects, and gets the error then if it persists.
      if (!hasBegun) throw error;
    } finally {
      clearInterval(keepAlive);
      this.#watches.delete(stop);
    }
    response.end();
  }
}

/** Decodes a refused request again, for the audit log. Permissions are checked only after it has been decoded. */
function keysIn(command: Command, body: Buffer | undefined): Pick<AuditEntry, 'keys' | 'operations'> {
  if (body === undefined || command === 'login') return {};
  if (command === 'kv-commit') return auditedMutations(decodeAtomicWrite(body).mutations, ({ key }) => key);
  if (command === 'kv-watch') return { keys: decodeWatch(body).map((key) => auditedKvKey(key)) };
  const scans = decodeSnapshotRead(body).slice(0, AUDITED_KEYS_MAX);
  return { keys: scans.map(({ start, end }) => auditedKvKey(start, end)) };
}

/**
 * The npm client gets a key by asking for the first entry from that key to the end of the key space. A user who may not
 * read all of that gets just the key.
 */
async function readPermitted(store: KvStore, scans: readonly KvScan[]): ReturnType<KvStore['read']> {
  try {
    return await store.read(scans);
  } catch (error) {
    const areGets = scans.every(
      ({ end, limit, reverse }) => limit === 1 && !reverse && end.length === 1 && end[0] === 0xff,
    );
    if (!(areGets && error instanceof KvError && error.code === 'permission-denied')) throw error;
    return store.read(scans.map((scan) => ({ ...scan, end: Uint8Array.of(...scan.start, 0) })));
  }
}
