/** The layer below the client's API: pending calls, watches, and the session that deduplicates writes. */
import type { Address } from '@quorate/env';
import { type ByteReader, type ByteWriter, Instant } from '@quorate/patterns/base';
import { writeCommand } from '../../commands/encoding.ts';
import { readResponse } from '../../commands/responses.ts';
import type { SessionResponse } from '../../commands/sessions.ts';
import type { Command, Response } from '../../commands/table.ts';
import { findAddress } from '../../protocol/addresses.ts';
import { decodeStatus, readMemberStatus } from '../../protocol/codec/statuses.ts';
import { CompactedError, CoreError, isLeaderError } from '../../protocol/errors.ts';
import { Operation } from '../../protocol/operations.ts';
import type { CallOptions, MemberStatus } from '../../protocol/statuses.ts';
import { DataLossDetector, decodeRevision, writeRevisionProbe } from '../connection/data-loss-detector.ts';
import { Endpoints } from '../connection/endpoints.ts';
import { type ServerLink, unavailable } from '../connection/server-link.ts';
import type { Keys } from '../keys.ts';
import type { ResolvedClientOptions } from '../options.ts';
import { Watcher, type WatchOptions } from '../watcher.ts';
import { Call, type RetryPolicy } from './call.ts';
import { CallQueue } from './call-queue.ts';
import { Router, type RouterOwner } from './router.ts';
import { Session } from './session.ts';
import { StreamTable } from './stream-table.ts';

/** How long `close` waits for the writes that release locks and leases, and then for the session to close. */
const LAST_WRITES_TIMEOUT_MS = 1000;
const CLOSE_TIMEOUT_MS = 500;
/** How long `reached` waits for a leader before it accepts a server that knows none. */
const LEADER_WAIT_MS = 1000;
/** How long to wait for a server to report the leader before asking another. */
const WITNESS_TIMEOUT_MS = 500;
/** Interval for refreshing the member list. One connection can outlive all members that were known when it opened. */
const MEMBERS_EVERY_MS = 10_000;
/** Limits a session's first sequence number to 27 bits, which is four bytes on the wire. */
const FIRST_NUMBER_SHIFT = 32 - 27;

/** Names for commands in error messages, where they differ from the command's kind. */
const CALLS: { readonly [K in Command['kind']]?: string } = {
  'delete-range': 'delete',
  'lease-grant': 'lease',
  'lease-revoke': 'revoke the lease',
};

export interface AskOptions extends CallOptions {
  readonly retryPolicy?: RetryPolicy;
  /** Exempts the call from `inFlightMax`. */
  readonly essential?: boolean;
  /** Allows the call while the client is closing. */
  readonly last?: boolean;
  /** Sends the call only on this connection. */
  readonly only?: ServerLink;
}

export class Requester implements RouterOwner {
  readonly options: ResolvedClientOptions;
  /** Called when the cluster turns out to have lost data that this client has seen. */
  onHistoryLost: () => void = () => {};
  readonly #endpoints: Endpoints;
  readonly #streams: StreamTable = new StreamTable();
  readonly #router: Router;
  readonly #session: Session = new Session();
  readonly #watchers: Set<Watcher> = new Set();
  /**
   * Watches whose start revision is not known yet. Later writes wait for them, so that the watches see those writes.
   */
  readonly #beginning: Set<Watcher> = new Set();
  readonly #history: DataLossDetector = new DataLossDetector(
    () =>
      this.ask('read the current revision', Operation.range, decodeRevision, { essential: true }, writeRevisionProbe),
    (revision) => this.#historyLost(revision),
  );
  readonly #decodeWrite = (reader: ByteReader): unknown => this.#written(readResponse(reader));
  /** Writes that wait for a session to open, or for its number of unanswered writes to fall below `SESSION_WINDOW`. */
  readonly #held: CallQueue = new CallQueue();
  /** The pending attempt to open a session, shared by all callers. */
  #opening: Promise<void> | undefined;
  #renewing = false;
  #nextListing: Disposable;
  #closed: CoreError | undefined;
  #closing: Promise<void> | undefined;
  readonly closed: Promise<void>;
  #announceClosed!: () => void;

  constructor(options: ResolvedClientOptions) {
    this.options = options;
    this.closed = new Promise((resolve) => {
      this.#announceClosed = resolve;
    });
    this.#endpoints = new Endpoints(options.endpoints, options.env.random.stream('client-endpoint').uint32());
    const { env, dial, name, clusterId, timeoutMs, inFlightMax, login, isTrusted } = options;
    const routing = { env, dial, login, clientId: name, clusterId, timeoutMs, inFlightMax, endpoints: this.#endpoints };
    const findLeader = (only: ServerLink): Promise<number | undefined> => this.#findLeader(only);
    this.#router = new Router({ ...routing, findLeader, isTrusted }, this, this.#streams);
    this.#nextListing = this.#listMembersLater();
  }

  get server(): Address | undefined {
    return this.#router.server;
  }

  get clusterId(): number {
    return this.#router.clusterId;
  }

  get inFlight(): number {
    return this.#router.inFlight;
  }

  /** Sends a request that does not use the session. `encode` writes its body. */
  ask<T>(
    what: string,
    operation: number,
    decode: (reader: ByteReader) => T | CoreError,
    options?: AskOptions,
    encode?: (writer: ByteWriter) => void,
  ): Promise<T> {
    return this.#ask(new Call<T>(what, operation, options?.retryPolicy ?? 'harmless', decode), options, encode);
  }

  /**
   * Opens a resource on one server, and returns its id and the connection. Calls `close` if the response arrives after
   * the caller gave up.
   */
  async open(
    what: string,
    operation: number,
    options: AskOptions | undefined,
    close: (id: number, link: ServerLink) => void,
    encode?: (writer: ByteWriter) => void,
  ): Promise<{ readonly id: number; readonly link: ServerLink }> {
    const call = new Call<number>(what, operation, 'never', (reader) => reader.uint());
    call.late = (id, link) => close(id as number, link);
    const id = await this.#ask(call, options, encode);
    return { id, link: call.answeredBy! };
  }

  /** Keeps a connection open even if other requests move to another server. */
  hold(link: ServerLink): Disposable {
    return this.#router.hold(link);
  }

  #ask<T>(call: Call<T>, options?: AskOptions, encode?: (writer: ByteWriter) => void): Promise<T> {
    call.essential = options?.essential ?? false;
    call.only = options?.only;
    if (call.only?.open === false) {
      return Promise.reject(unavailable(call.only.address, `${call.what}: the connection has ended`, undefined));
    }
    const refused = this.#enter(call, options);
    if (refused !== undefined) return Promise.reject(refused);
    const writer = this.#router.begin(call);
    try {
      encode?.(writer);
    } catch (error) {
      this.#unencodable(call, error);
      return call.promise;
    }
    this.#router.end(call);
    return call.promise;
  }

  /** Sends a write, which is applied at most once however often it is retried. */
  write<T>(command: Command, options?: AskOptions): Promise<T> {
    const call = new Call<T>(
      CALLS[command.kind] ?? command.kind,
      Operation.write,
      'session',
      this.#decodeWrite as (reader: ByteReader) => T,
    );
    call.essential = options?.essential ?? false;
    const refused = this.#enter(call, options);
    if (refused !== undefined) return Promise.reject(refused);
    call.command = command;
    this.#submit(call);
    return call.promise;
  }

  /** Admits a call. A closing client admits only the calls that closing needs. */
  #enter(call: Call<unknown>, options: AskOptions | undefined): CoreError | undefined {
    if (this.#closed !== undefined && options?.last !== true) return stopped('not-applied', call.what);
    return this.#router.enter(call, options);
  }

  /** Records the response's revision. The response's kind always matches the request's, so it is not checked. */
  #written(answer: Response | CoreError): unknown {
    if (!(answer instanceof CoreError)) this.#history.saw(answer.revision);
    return answer;
  }

  /** Sends a write, or queues it until a session has room for it. */
  #submit(call: Call<unknown>): void {
    if (this.#mayWrite && this.#held.first === undefined) return this.#send(call);
    this.#held.add(call);
    void this.#renew();
  }

  get #mayWrite(): boolean {
    return this.#session.id !== 0 && !this.#session.full && this.#beginning.size === 0;
  }

  /** Sends queued writes while the session's window has room. */
  progressed(): void {
    while (this.#held.first !== undefined && this.#mayWrite) this.#send(this.#held.take());
  }

  #send(call: Call<unknown>): void {
    const writer = this.#router.begin(call);
    try {
      writeCommand(writer, call.command!, this.#session.number(call));
    } catch (error) {
      return this.#unencodable(call, error);
    }
    this.#router.end(call);
  }

  /** Rejects a call whose arguments cannot be encoded, and discards its partial encoding. */
  #unencodable(call: Call<unknown>, cause: unknown): void {
    this.#router.cancel(call);
    call.reject(new CoreError('invalid-request', `${call.what}: ${(cause as Error).message}`, { cause }));
  }

  watch(keys: Keys, options: WatchOptions): Watcher {
    if (this.#closed !== undefined) throw this.#closed;
    return new Watcher(keys, options, (watcher) => {
      this.#streams.add(watcher, this.#router.openLink);
      this.#watchers.add(watcher);
      if (!watcher.begun) this.#beginning.add(watcher);
      return {
        post: (operation) => this.#streams.post(watcher, operation),
        began: () => this.#began(watcher),
        restart: (error) => {
          // An error unrelated to leadership may persist, so stop holding writes back for this watch.
          if (error !== undefined && !isLeaderError(error)) this.#began(watcher);
          // Switch servers only if the watch failed on the one that requests currently go to.
          if (this.#streams.interrupted(watcher) === this.#router.openLink) this.#router.retryLater();
          else this.#router.resend();
        },
        close: () => {
          this.#streams.post(watcher, Operation.unwatch);
          this.#streams.remove(watcher);
          this.#watchers.delete(watcher);
          this.#began(watcher);
        },
      };
    });
  }

  #began(watcher: Watcher): void {
    this.#history.saw(watcher.seenRevision);
    if (this.#beginning.delete(watcher)) this.progressed();
  }

  /** Resolves once a session is open, which proves that a leader with a majority responds. */
  ready(): Promise<void> {
    if (this.#closed !== undefined) return Promise.reject(stopped('not-applied', 'ready'));
    return this.#session.id === 0 ? this.#openSession() : Promise.resolve();
  }

  /** Resolves once a session is open or, after a second, once any server is connected. */
  async reached(): Promise<void> {
    const { clock, timers } = this.options.env;
    let timer: Disposable | undefined;
    const timeouts = new Promise<void>((resolve) => {
      timer = timers.at(Instant.add(clock.monotonic(), LEADER_WAIT_MS), () => {
        if (this.server !== undefined) resolve();
      });
    });
    try {
      await Promise.race([this.ready(), timeouts]);
    } catch (error) {
      if (this.server === undefined || this.#closed !== undefined) throw error;
    } finally {
      timer?.[Symbol.dispose]();
    }
  }

  #openSession(): Promise<void> {
    this.#opening ??= this.#open().finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  async #open(): Promise<void> {
    const opened = await this.ask('open a session', Operation.openSession, decodeSession, { essential: true });
    this.#history.saw(opened.revision);
    this.#session.opened(opened.session, this.#firstNumber());
    this.progressed();
  }

  /**
   * Picks a random first sequence number. If the cluster loses its data, another client may get the same session id,
   * and distant numbers keep its writes from being mistaken for duplicates of ours.
   */
  #firstNumber(): number {
    return 1 + (this.options.env.random.stream('client-session').uint32() >>> FIRST_NUMBER_SHIFT);
  }

  /** Discards the session, the leases, and watches that are ahead of the cluster, after the cluster lost its data. */
  #historyLost(revision: number): void {
    this.#session.closed();
    for (const watcher of [...this.#watchers]) {
      if (watcher.seenRevision > revision) watcher.stop(new CompactedError(watcher.nextRevision, 1));
    }
    this.onHistoryLost();
    void this.#renew();
  }

  sessionExpired(call: Call<unknown>, error: CoreError): void {
    if (call.session === this.#session.id) this.#session.closed();
    if (call.inDoubt) call.refuse(error);
    else {
      // The write was certainly not applied, so send it again in a new session.
      call.link = undefined;
      call.chunk = undefined;
      call.outcome = 'not-applied';
      this.#submit(call);
    }
    void this.#renew();
  }

  /** Keeps trying to open a session while writes are queued. Each write has its own deadline. */
  async #renew(): Promise<void> {
    if (this.#renewing) return;
    this.#renewing = true;
    while (this.#session.id === 0 && this.#held.first !== undefined) {
      try {
        await this.#openSession();
      } catch (error) {
        if (error instanceof CoreError && (error.code === 'timed-out' || error.code === 'no-leader')) continue;
        for (const call of this.#held.takeAll()) call.refuse(error as CoreError);
      }
    }
    this.#renewing = false;
  }

  /** Checks each new server for data loss and refreshes the member list. */
  connected(): void {
    for (const watcher of this.#watchers) this.#history.saw(watcher.seenRevision);
    void this.#history.look();
    this.#listMembers();
  }

  #listMembersLater(): Disposable {
    const { clock, timers } = this.options.env;
    return timers.at(Instant.add(clock.monotonic(), MEMBERS_EVERY_MS), () => {
      this.#nextListing = this.#listMembersLater();
      if (this.#router.openLink !== undefined) this.#listMembers();
    });
  }

  #listMembers(): void {
    this.ask('list the members', Operation.members, decodeMembers, { essential: true }).then(
      (members) => this.#learn(members),
      // The next periodic refresh tries again.
      () => {},
    );
  }

  async #findLeader(only: ServerLink): Promise<number | undefined> {
    const options = { only, essential: true, retryPolicy: 'never', timeoutMs: WITNESS_TIMEOUT_MS } as const;
    return (await this.ask('find the leader', Operation.status, decodeStatus, options)).raft.leader;
  }

  #learn(members: readonly MemberStatus[]): void {
    this.#endpoints.learn(members.flatMap(({ peerAddress }) => findAddress(peerAddress) ?? []));
  }

  /** Sends the writes that release locks and leases. Resolves with whether all of them completed in time. */
  async release(last: readonly Command[]): Promise<boolean> {
    // Nothing can have been acquired without a session.
    if (this.#session.id === 0 || last.length === 0) return true;
    const options = { timeoutMs: LAST_WRITES_TIMEOUT_MS, essential: true, last: true };
    // A permanent error, such as an expired lease, needs no retry.
    const isDone = (error: CoreError): boolean => !error.retryable;
    const done = await Promise.all(last.map((command) => this.write(command, options).then(() => true, isDone)));
    return !done.includes(false);
  }

  /** Sends the `last` writes with a short timeout, then rejects all pending calls with `stopped`. */
  close(last: readonly Command[] = []): Promise<void> {
    this.#closing ??= this.#close(last);
    return this.#closing;
  }

  async #close(last: readonly Command[]): Promise<void> {
    this.#closed = stopped('not-applied', 'client');
    this.#nextListing[Symbol.dispose]();
    for (const watcher of [...this.#watchers]) watcher.stop(this.#closed);
    await this.release(last);
    if (this.#session.id !== 0 && this.#router.openLink !== undefined) {
      const session = this.#session.id;
      const options = { timeoutMs: CLOSE_TIMEOUT_MS, essential: true, last: true };
      // Best effort: the cluster eventually evicts an unclosed session as the least recently used.
      await this.ask('close the session', Operation.closeSession, decodeSession, options, (w) => w.uint(session)).catch(
        () => {},
      );
    }
    this.#router.stop((call) => stopped(call.outcome, call.what));
    this.#announceClosed();
  }
}

function stopped(outcome: CoreError['outcome'], what: string): CoreError {
  return new CoreError('stopped', `${what}: the client was closed`, { outcome });
}

function decodeSession(reader: ByteReader): SessionResponse | CoreError {
  return readResponse(reader) as SessionResponse | CoreError;
}

/** The smallest encoded size of a member. */
const MEMBER_BYTES_MIN = 5;

export function decodeMembers(reader: ByteReader): readonly MemberStatus[] {
  const members: MemberStatus[] = [];
  for (let left = reader.count(MEMBER_BYTES_MIN); left > 0; left--) members.push(readMemberStatus(reader));
  return members;
}
