/**
 * Routes calls to the cluster. A call whose connection closed, or that a follower refused, is sent to another server
 * until its deadline, provided that a retry is safe.
 */
import type { Address } from '@quorate/env';
import { ByteReader, BytesError, ByteWriter, withoutStack } from '@quorate/patterns/base';
import { commandOfKind } from '../../commands/table.ts';
import { formatAddress } from '../../protocol/addresses.ts';
import { forKeys, keysOf } from '../../protocol/denials.ts';
import { CoreError, isLeaderError } from '../../protocol/errors.ts';
import { readFailure, withoutEtcdPrefix } from '../../protocol/failures.ts';
import { coreError } from '../../protocol/messages.ts';
import { FORWARD, needsLeader, REQUEST_BYTES_MAX, Status } from '../../protocol/operations.ts';
import { type Waiter, WaitingList, type WaitOptions } from '../../protocol/waiting-list.ts';
import { WireError } from '../../wire/index.ts';
import { type ServerLink, unavailable } from '../connection/server-link.ts';
import { Servers, type ServersOptions, type ServersOwner } from '../connection/servers.ts';
import type { Call } from './call.ts';
import type { StreamTable } from './stream-table.ts';

/** Ids with the highest bit set belong to streams. */
const CALL_ID_MAX = 0x7fff_ffff;
/** A shorter response contains no key or value, so it need not be copied out of the socket's buffer. */
const COPY_BYTES_MIN = 24;

interface RouterOptions extends ServersOptions {
  readonly timeoutMs: number;
  readonly inFlightMax: number;
}

export interface RouterOwner {
  /**
   * A write was refused because its session has expired. The owner rejects the call, or resends it in a new session.
   */
  sessionExpired(call: Call<unknown>, error: CoreError): void;
  /** A connection to a server is open. The server may differ from the previous one. */
  connected(): void;
  /**
   * Called when calls have settled, so that writes held back by the session's limit on unanswered writes can be sent.
   */
  progressed(): void;
}

export class Router implements ServersOwner {
  readonly #options: RouterOptions;
  readonly #owner: RouterOwner;
  readonly #streams: StreamTable;
  readonly #servers: Servers;
  readonly #calls: WaitingList;
  /** The buffer for encoding requests while no connection is open. */
  readonly #parking: ByteWriter = new ByteWriter(4096);
  /** Connections kept open by {@link hold}. */
  readonly #held: Set<ServerLink> = new Set();
  #resending = false;

  constructor(options: RouterOptions, owner: RouterOwner, streams: StreamTable) {
    this.#options = options;
    this.#owner = owner;
    this.#streams = streams;
    this.#calls = new WaitingList(options.env, options.inFlightMax, () => this.#servers.trouble);
    this.#servers = new Servers(options, this);
  }

  get inFlight(): number {
    return this.#calls.size;
  }

  get clusterId(): number {
    return this.#servers.clusterId;
  }

  /** The address that requests currently go to. */
  get server(): Address | undefined {
    return this.#servers.open?.address;
  }

  /** The connection that new requests go to, once it is open. */
  get openLink(): ServerLink | undefined {
    return this.#servers.open;
  }

  /** Keeps a connection open even if other requests move to another server. */
  hold(link: ServerLink): Disposable {
    this.#held.add(link);
    return { [Symbol.dispose]: () => void this.#held.delete(link) };
  }

  // --- Requests

  /** Registers the call as pending. Returns an error if it is refused. Otherwise the caller must call `begin` next. */
  enter(call: Call<unknown>, options: WaitOptions | undefined): CoreError | undefined {
    return this.#calls.enter(call, options, this.#options.timeoutMs);
  }

  /** Returns the writer for the call's body. `end` or `cancel` must follow synchronously. */
  begin(call: Call<unknown>): ByteWriter {
    const link = call.only ?? this.#servers.open;
    call.link = link;
    return link === undefined ? this.#parking : link.begin(call.id, this.#operation(call));
  }

  end(call: Call<unknown>): void {
    const link = call.link;
    const bodyBytes = link === undefined ? this.#parking.length : link.bodyBytes;
    if (bodyBytes > REQUEST_BYTES_MAX) {
      this.cancel(call);
      return call.reject(new CoreError('request-too-large', tooLarge(call, bodyBytes)));
    }
    if (link === undefined) {
      call.start = 0;
      call.end = bodyBytes;
      call.chunk = this.#parking.take();
      return;
    }
    if (call.retryPolicy !== 'harmless') call.outcome = 'unknown';
    link.end(call);
  }

  /** Discards the call's partial encoding. The caller must settle the call. */
  cancel(call: Call<unknown>): void {
    if (call.link === undefined) this.#parking.reset();
    else call.link.cancel();
    call.link = undefined;
  }

  #operation(call: Call<unknown>): number {
    call.forwarded = this.#servers.forwarding;
    return call.forwarded ? call.operation | FORWARD : call.operation;
  }

  /** Resends waiting calls through another server, after a backoff. */
  retryLater(): void {
    this.#servers.retryLater();
  }

  // --- Events from `Servers`

  opened(): void {
    this.#owner.connected();
    this.#sendWaiting();
  }

  resend(): void {
    if (this.#resending) return;
    this.#resending = true;
    this.#options.env.tasks.defer(() => {
      this.#resending = false;
      this.#sendWaiting();
    });
  }

  item(link: ServerLink, id: number, status: number, payload: Uint8Array, start: number, end: number): void {
    const body = end - start >= COPY_BYTES_MIN ? payload.slice(start, end) : undefined;
    const reader = body === undefined ? new ByteReader(payload, start, end) : new ByteReader(body);
    try {
      if (id > CALL_ID_MAX) {
        // If the connection is dropped to authenticate again, the stream resumes on the next one.
        if (
          status === Status.error &&
          this.#reauthenticates(link, readFailure(new ByteReader(payload, start, end)).error)
        )
          return;
        return this.#streams.item(id, status, reader);
      }
      const call = this.#calls.find(id) as Call<unknown> | undefined;
      if (call === undefined) return this.#tooLate(link, id, status, reader);
      // Ignore a response from a connection that the call has since left.
      if (call.link !== link) return;
      call.link = undefined;
      call.answeredBy = link;
      if (status === Status.ok) this.#answered(call, call.decode(reader));
      else this.#refused(call, reader);
    } catch (error) {
      if (!(error instanceof BytesError)) throw error;
      throw new WireError('malformed', `response: ${error.message}`, { cause: error });
    }
  }

  /** Handles a response that arrives after its caller gave up. */
  #tooLate(link: ServerLink, id: number, status: number, reader: ByteReader): void {
    const call = this.#calls.settleLate(id) as Call<unknown> | undefined;
    if (call?.late === undefined || status !== Status.ok) return;
    const value = call.decode(reader);
    if (!(value instanceof CoreError)) call.late(value, link);
  }

  #answered(call: Call<unknown>, answer: unknown): void {
    if (needsLeader(call.operation)) this.#servers.succeeded(call.answeredBy!);
    if (call.retryPolicy === 'session' && !call.forwarded) call.answeredBy!.leads = true;
    const value = answer instanceof CoreError ? withoutEtcdPrefix(answer) : answer;
    if (value instanceof CoreError) {
      if (call.retryPolicy === 'session' && isSessionError(value))
        this.#owner.sessionExpired(call, sessionExpired(value));
      // The session had too many unanswered writes. This error is not stored as the request's result, so an earlier
      // attempt may still be applied.
      else if (value.code === 'too-many-requests') call.refuse(value);
      // The state machine's result is final and covers all earlier attempts.
      else call.reject(forKeys(value, 'uses', keysOf(call.command)));
    } else call.resolve(value);
    if (call.retryPolicy === 'session') this.#owner.progressed();
  }

  #refused(call: Call<unknown>, reader: ByteReader): void {
    const { error, leader } = readFailure(reader);
    if (isTooNew(call)) return call.refuse(tooNew(call, error));
    if (this.#reauthenticates(call.answeredBy!, error)) {
      // The request was refused before it ran, so even a non-idempotent one can be resent.
      if (!call.inDoubt) call.outcome = 'not-applied';
      return;
    }
    const elsewhere = isLeaderError(error) || error.code === 'stopped';
    if (elsewhere) call.answeredBy!.leads = false;
    if (error.code === 'too-many-requests' && error.outcome === 'not-applied' && call.retryPolicy !== 'never') {
      if (!call.inDoubt) call.outcome = 'not-applied';
      return this.#servers.overloaded(error);
    }
    if (!elsewhere || (call.retryPolicy === 'never' && error.outcome === 'unknown')) return call.refuse(error);
    if (error.outcome === 'unknown') call.inDoubt = true;
    else if (!call.inDoubt) call.outcome = 'not-applied';
    this.#servers.failed(error, leader);
  }

  /**
   * Drops the connection if authentication was enabled or the password changed since it opened, so that the next one
   * logs in again. Returns whether it did.
   */
  #reauthenticates(link: ServerLink, error: CoreError): boolean {
    if (!needsLogin(error) || !link.hasLogin) return false;
    link.fail(unavailable(link.address, error.message, error));
    return true;
  }

  lost(link: ServerLink, error: CoreError): void {
    for (const call of this.#calls as Iterable<Call<unknown>>) if (call.link === link) this.#interrupted(call, error);
    for (const call of [...this.#calls.late] as Call<unknown>[])
      if (call.link === link) this.#calls.settleLate(call.id);
    this.#streams.lost(link);
  }

  #interrupted(call: Call<unknown>, error: CoreError): void {
    call.link = undefined;
    if (call.retryPolicy === 'never') return call.reject(interrupted(call, error));
    if (call.retryPolicy === 'session') call.inDoubt = true;
  }

  permanentFailure(error: CoreError): void {
    for (const call of this.#calls as Iterable<Call<unknown>>) if (call.link === undefined) call.refuse(error);
    this.#streams.refuse(error);
  }

  look(): { readonly used: ReadonlySet<ServerLink>; readonly expecting: (link: ServerLink) => boolean } {
    // Calls may have timed out or been aborted since the last check.
    this.#owner.progressed();
    const used = new Set<ServerLink>([...this.#streams.links, ...this.#held]);
    for (const { link } of this.#calls as Iterable<Call<unknown>>) if (link !== undefined) used.add(link);
    return { used, expecting: (link) => used.has(link) || this.#calls.size > 0 };
  }

  /** Sends all waiting calls, with writes in their original order. */
  #sendWaiting(): void {
    const link = this.#servers.open;
    if (link === undefined) return;
    const waiting: Call<unknown>[] = [];
    for (const call of this.#calls as Iterable<Call<unknown>>) {
      if (call.link === undefined && call.chunk !== undefined) waiting.push(call);
    }
    waiting.sort((a, b) => a.sequence - b.sequence);
    for (const call of waiting) this.#sendAgain(call, link);
    this.#streams.resume(link);
  }

  #sendAgain(call: Call<unknown>, chosen: ServerLink): void {
    const body = call.chunk!.subarray(call.start, call.end);
    const link = call.only ?? chosen;
    if (!link.open) return call.reject(unavailable(link.address, `${call.what}: the connection has ended`, undefined));
    call.link = link;
    if (call.retryPolicy !== 'harmless') call.outcome = 'unknown';
    link.begin(call.id, this.#operation(call)).raw(body);
    link.end(call);
  }

  stop(error: (call: Waiter<unknown>) => CoreError): void {
    this.#calls.stop(error);
    this.#servers[Symbol.dispose]();
  }
}

function interrupted(call: Call<unknown>, cause: CoreError): CoreError {
  const message = `${call.what}: the connection closed before the response arrived (${cause.message})`;
  return withoutStack(() => new CoreError('unavailable', message, { retryable: true, outcome: call.outcome, cause }));
}

function tooLarge(call: Call<unknown>, bytes: number): string {
  return `${call.what}: the request has ${bytes} bytes, and at most ${REQUEST_BYTES_MAX} are allowed`;
}

function needsLogin({ code }: CoreError): boolean {
  return code === 'user-empty' || code === 'invalid-token';
}

/** Whether the server that refused the call runs a release too old to know the command. */
function isTooNew({ command, answeredBy }: Call<unknown>): boolean {
  const since = command === undefined ? undefined : commandOfKind(command.kind).since;
  return since !== undefined && since > (answeredBy?.welcome?.version ?? since);
}

function tooNew({ what, answeredBy }: Call<unknown>, cause: CoreError): CoreError {
  const message = `${what}: ${formatAddress(answeredBy!.address)} runs an earlier release that does not know this command: upgrade it`;
  return new CoreError('wrong-protocol', message, { cause });
}

/**
 * Whether the session is unusable. "Sequence already acknowledged" counts too: it means that the cluster lost its data
 * and gave the session id to another client.
 */
function isSessionError({ code, outcome }: CoreError): boolean {
  return code === 'session-expired' || (code === 'invalid-request' && outcome === 'unknown');
}

function sessionExpired(error: CoreError): CoreError {
  return error.code === 'session-expired' ? error : coreError('session-expired', { outcome: 'unknown', cause: error });
}
