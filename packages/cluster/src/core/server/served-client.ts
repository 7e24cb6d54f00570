/**
 * Serves one native client connection, and sends the responses of each event-loop turn in one write. A request that
 * fails gets an error response; a malformed frame closes the connection.
 *
 * Back-pressure: the socket is not read while too many requests or bytes are pending, and watches are paused while the
 * client does not read its responses.
 */
import type { Env } from '@quorate/env';
import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { encodeCommand } from '../../commands/encoding.ts';
import { commandOfCode } from '../../commands/table.ts';
import { readRange } from '../../protocol/codec/key-requests.ts';
import { Kind, SESSION_FLAG } from '../../protocol/codec/kinds.ts';
import { forKeys, forUser, isDenial } from '../../protocol/denials.ts';
import { type ItemSink, ItemWriter, readItems } from '../../protocol/envelope.ts';
import { CoreError, type Outcome } from '../../protocol/errors.ts';
import { writeFailure } from '../../protocol/failures.ts';
import { readLeaseId } from '../../protocol/lease-id.ts';
import { asCoreError, coreError } from '../../protocol/messages.ts';
import { ClientFrame, FORWARD, needsLeader, Operation, REQUEST_BYTES_MAX, Status } from '../../protocol/operations.ts';
import type { RangeRequest } from '../../protocol/requests.ts';
import { type Reply as KvReply, replyCodec } from '../../ranges/protocol/messages.ts';
import type { ClientConnection, ClientHandler } from '../../transport/types.ts';
import { PROTOCOL_VERSION, WireError } from '../../wire/index.ts';
import type { Audit } from '../audit.ts';
import type { CoreUsers } from '../core.ts';
import { Reply } from '../machine/reply.ts';
import type { CoreBackend } from '../service/core-backend.ts';
import { requiredVersionOfEncoded } from '../service/membership/required-version.ts';
import type { ReadJob } from '../service/reads/read-queue.ts';
import type { WriteSink } from '../service/writes/write-batch.ts';
import type { CheckedCore } from '../users/checked-core.ts';
import { Administration } from './administration.ts';
import { allowsAnonymous, isRevisionProbe } from './anonymous-operations.ts';
import { ClientAudit } from './client-audit.ts';
import { ClientWatches } from './client-watches.ts';
import type { Body, ResponseSink } from './response-sink.ts';
import { checkResponseSize, RESPONSE_BYTES_MAX, responseTooLarge } from './response-size.ts';
import type { WatchEncoder } from './watch-encoder.ts';
import { expectFewOperations, WriteAdmission } from './write-admission.ts';

/** Pending requests and bytes at which the connection stops being read. Reading resumes at half of these. */
const CONNECTION_REQUESTS_MAX = 16_384;
export const CONNECTION_BYTES_MAX: number = 32 * 1024 * 1024;
/** Requests beyond this many are refused. Pausing is not enough, because one frame can hold many requests. */
const CONNECTION_REQUESTS_HARD_MAX: number = 4 * CONNECTION_REQUESTS_MAX;

/** Serves a request to the transactional key-value store. Throws `CoreError` or `BytesError`, and never rejects. */
export type ServeKv = (request: ByteReader, users: CoreUsers) => Promise<KvReply>;

interface ServedClientParts {
  readonly serveKv?: ServeKv | undefined;
  readonly env: Pick<Env, 'tasks' | 'log'>;
  readonly backend: CoreBackend;
  readonly encoder: WatchEncoder;
  readonly connection: ClientConnection;
  readonly gone: () => void;
  /** The set of clients with buffered responses, which the server may flush before the turn ends. */
  readonly dirty: Set<ServedClient>;
  /** Receives an audit entry for each change that this client requests. */
  readonly audit?: Audit | undefined;
}

export class ServedClient implements ClientHandler, ItemSink, WriteSink, ResponseSink {
  readonly #env: Pick<Env, 'tasks' | 'log'>;
  readonly #backend: CoreBackend;
  readonly #connection: ClientConnection;
  readonly #gone: () => void;
  readonly #dirty: Set<ServedClient>;
  readonly #replies: ItemWriter = new ItemWriter(new ByteWriter(1024), ClientFrame.replies);
  readonly #watches: ClientWatches;
  readonly #administration: Administration;
  readonly #admission: WriteAdmission;
  readonly #serveKv: ServeKv | undefined;
  readonly #isOpen: () => boolean = () => !this.#closed;
  /** The core for the current user: the name in the client certificate, if any, until the client logs in. */
  #core: CheckedCore;
  readonly #trail: ClientAudit | undefined;
  /** Requests that wait for the leader's confirmation and are safe to retry on another server. */
  readonly #unconfirmed: Set<{ readonly id: number }> = new Set();
  #flushing = false;
  #closed = false;
  #unanswered = 0;
  #unansweredBytes = 0;
  #paused = false;
  /** Whether a request still references the current frame's buffer. */
  #keepsFrame = false;
  readonly #run: () => void = () => this.flush();

  constructor(parts: ServedClientParts) {
    this.#env = parts.env;
    this.#backend = parts.backend;
    this.#connection = parts.connection;
    this.#gone = parts.gone;
    this.#serveKv = parts.serveKv;
    this.#dirty = parts.dirty;
    this.#core = parts.backend.users.checked(parts.connection.connection.caller?.commonName);
    const core = (): CheckedCore => this.#core;
    this.#watches = new ClientWatches(parts.backend, core, parts.encoder, this);
    this.#administration = new Administration(parts.backend, core, this);
    this.#admission = new WriteAdmission(parts.backend, {
      isOpen: this.#isOpen,
      submit: (id, command, forward) => this.#submit(id, command, forward),
      refuse: (id, error) => this.refuse(id, error),
    });
    const { host } = parts.audit === undefined ? { host: '' } : parts.connection.connection.remote;
    this.#trail = parts.audit && new ClientAudit(parts.audit, host, () => this.#core.access.name);
  }

  // --- Events from the connection

  frame(kind: number, payload: Uint8Array): void {
    if (this.#closed) return;
    if (kind !== ClientFrame.requests)
      throw new WireError('unexpected', `unexpected frame of kind ${kind} from a client`);
    this.#keepsFrame = false;
    readItems(payload, this);
    if (!this.#keepsFrame) this.#connection.release(payload);
    if (!this.#closed) this.#considerPause();
  }

  drained(): void {
    if (this.#closed) return;
    this.#watches.resumeAll();
    this.#considerPause();
  }

  tellProgress(): void {
    this.#watches.tellProgress();
  }

  /** Ends the watches, because this node may be partitioned. The client resumes them on another one. */
  endWatches(): void {
    this.#watches.end(coreError('no-leader'));
  }

  /** Refuses the requests that wait for a leader, because another server may still know one. */
  leaderLost(): void {
    for (const { id } of this.#unconfirmed) this.#refuseElsewhere(id);
    this.#unconfirmed.clear();
  }

  closed(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#dirty.delete(this);
    this.#trail?.closed();
    this.#watches.close();
    this.#administration.close();
    this.#gone();
  }

  // --- Requests

  item(id: number, code: number, payload: Uint8Array, start: number, end: number): void {
    this.#unanswered += 1;
    this.#trail?.asked(id, code & ~FORWARD, payload, start, end);
    if (end - start > REQUEST_BYTES_MAX) return this.refuse(id, coreError('request-too-large'));
    if (this.#unanswered > CONNECTION_REQUESTS_HARD_MAX) return this.refuse(id, coreError('too-many-requests'));
    try {
      this.#serve(id, code, payload, start, end);
    } catch (error) {
      if (error instanceof BytesError)
        this.refuse(id, coreError('invalid-request', { detail: error.message, cause: error }));
      else if (error instanceof CoreError) this.refuse(id, error);
      else throw error;
    }
  }

  #serve(id: number, code: number, payload: Uint8Array, start: number, end: number): void {
    // A write's bytes are copied immediately. Other requests may keep views of the frame.
    if ((code & ~FORWARD) !== Operation.write) this.#keepsFrame = true;
    const forward = (code & FORWARD) !== 0;
    const { access } = this.#core;
    if ((access.enabled || access.isPending) && !allowsAnonymous(code & ~FORWARD)) {
      const rejection = access.toAnything();
      if (rejection !== undefined) return this.#refuseCaller(id, code & ~FORWARD, rejection);
    }
    // Refuse instead of waiting, because the client knows the other servers and its own deadline.
    if (this.#backend.view.leader === undefined && needsLeader(code & ~FORWARD)) return this.#refuseElsewhere(id);
    switch (code & ~FORWARD) {
      case Operation.write:
        return this.#write(id, payload, start, end, forward);
      case Operation.range:
        return this.#range(id, readRange(new ByteReader(payload, start, end)));
      case Operation.serializableRange: {
        const request = readRange(new ByteReader(payload, start, end));
        return this.#ranged(id, request);
      }
      case Operation.openSession:
        return this.#submit(id, encodeCommand({ kind: 'session-open' }), forward);
      case Operation.closeSession: {
        const session = new ByteReader(payload, start, end).uint();
        return this.#submit(id, encodeCommand({ kind: 'session-close', session }), forward);
      }
      case Operation.keepAlive:
        return this.#keepAlive(id, readLeaseId(new ByteReader(payload, start, end)), forward);
      case Operation.authenticate: {
        const body = new ByteReader(payload, start, end);
        return this.#authenticate(id, body.text(), body.text());
      }
      default:
        this.#other(id, code & ~FORWARD, new ByteReader(payload, start, end));
    }
  }

  /** Refuses a request for lack of permission. Watch control messages get no response, and a new watch fails. */
  #refuseCaller(id: number, operation: number, rejection: CoreError): void {
    if (!this.#watches.serves(operation)) return this.refuse(id, rejection);
    this.#unanswered -= 1;
    if (operation === Operation.watch) this.failed(id, rejection, undefined);
  }

  /**
   * Logs the connection in. While authentication is disabled any credentials are accepted, and the client must log in
   * again once it is enabled.
   */
  #authenticate(id: number, name: string, password: string): void {
    const { users } = this.#backend;
    users.authenticate(name, password, this.#connection.connection.remote.host).then(
      (caller) => {
        this.#core = users.checked(caller);
        this.answer(id, () => {});
      },
      (error: unknown) => {
        const refusal = asCoreError(error);
        if (refusal.code !== 'users-off') return this.refuse(id, refusal);
        // A client that has sent credentials is no longer identified by its certificate.
        this.#core = users.checked(undefined);
        this.answer(id, () => {});
      },
    );
  }

  /** Serves watch requests, which have no single response, and administrative requests. */
  #other(id: number, operation: number, body: ByteReader): void {
    if (this.#watches.serves(operation)) {
      // A malformed request throws before the count is decremented, and gets a normal error response.
      this.#watches.serve(id, operation, body);
      this.#unanswered -= 1;
    } else if (operation === Operation.kv && this.#serveKv !== undefined) {
      const bytes = body.remaining;
      void this.#serveKv(body, this.#core.users).then((reply) => {
        this.#trail?.answeredKv(id, reply);
        this.answer(id, (writer) => replyCodec.write(writer, reply));
      });
      this.#unansweredBytes += bytes;
    } else this.#administration.serve(id, operation, body);
  }

  #write(id: number, payload: Uint8Array, start: number, end: number, forward: boolean): void {
    const kind = start < end ? payload[start]! & ~SESSION_FLAG : 0;
    const definition = commandOfCode(kind);
    if (definition?.fromClients !== true) {
      return this.refuse(
        id,
        coreError('invalid-request', { detail: `a client may not write commands of kind ${kind}` }),
      );
    }
    const { commonVersion } = this.#backend;
    const command = payload.subarray(start, end);
    if (kind === Kind.txn || kind === Kind.drain) expectFewOperations(command);
    const since = commonVersion.has(PROTOCOL_VERSION) ? 1 : requiredVersionOfEncoded(command);
    if (!commonVersion.has(since)) {
      const kept = command.slice();
      const submit = (): void => this.#admission.admit(id, kept, forward);
      const refuse = (error: unknown): void => this.refuse(id, asCoreError(error));
      commonVersion.raise(since).then(submit).catch(refuse);
      return;
    }
    this.#admission.admit(id, command, forward);
  }

  #submit(id: number, command: Uint8Array, forward: boolean): void {
    const { view, writes } = this.#backend;
    if (!view.leads && (!forward || view.leader === undefined)) return this.#refuseElsewhere(id);
    if (!writes.hasRoomFor(this.#unanswered, this.#unansweredBytes))
      return this.refuse(id, coreError('too-many-requests'));
    const refused = writes.add(this.#core.access.signed(command), this, id);
    if (refused !== undefined) return this.refuse(id, refused);
    this.#unansweredBytes += command.length;
  }

  #refuseElsewhere(id: number): void {
    const { leader } = this.#backend.view;
    this.refuse(id, coreError(leader === undefined ? 'no-leader' : 'not-leader'), leader);
  }

  written(id: number, reply: Reply): void {
    if (this.#closed) return;
    this.#trail?.answered(id, reply);
    if (reply.largeBytes > RESPONSE_BYTES_MAX) return this.refuse(id, responseTooLarge(reply.largeBytes, 'applied'));
    const { error } = reply;
    const named = isDenial(error) ? Reply.of(forUser(error, this.#core.access.name)) : reply;
    named.writeTo(this.#replies.begin(id, Status.ok));
    this.#endAnswer(id, 'applied');
  }

  refused(id: number, error: CoreError, leader: NodeId | undefined): void {
    this.refuse(id, error, leader);
  }

  #range(id: number, request: RangeRequest): void {
    const job: ReadJob & { readonly id: number } = {
      id,
      ready: (error) => {
        if (!this.#unconfirmed.delete(job) || this.#closed) return;
        if (error === undefined) this.#ranged(id, request);
        else this.refuse(id, error, this.#backend.view.leader);
      },
    };
    this.#unconfirmed.add(job);
    const refused = this.#backend.reads.add(job);
    if (refused !== undefined && this.#unconfirmed.delete(job)) this.refuse(id, refused);
  }

  #ranged(id: number, request: RangeRequest): void {
    const rejection = this.#core.access.toReading(request);
    if (rejection !== undefined) {
      if (!isRevisionProbe(request)) return this.refuse(id, forKeys(rejection, 'reads', [request]));
      const { revision } = this.#backend;
      return this.#found(id, Reply.of({ kind: 'range', revision, kvs: [], more: false, count: 0 }));
    }
    let isLater = false;
    this.#backend.readReply(request, checkResponseSize, this.#isOpen, (answer) => {
      // The permission may have been revoked during a long read.
      this.#found(id, (isLater ? this.#core.access.toReading(request) : undefined) ?? answer);
    });
    isLater = true;
  }

  #found(id: number, answer: Reply | CoreError): void {
    if (answer instanceof CoreError) this.refuse(id, answer);
    else this.answer(id, (writer) => answer.writeTo(writer));
  }

  #keepAlive(id: number, lease: number, forward: boolean): void {
    const { view, leaderLeases } = this.#backend;
    if (!view.leads && (!forward || view.leader === undefined)) return this.#refuseElsewhere(id);
    const request = { id };
    this.#unconfirmed.add(request);
    leaderLeases.keepAlive(lease, (error, ttlSeconds) => {
      if (!this.#unconfirmed.delete(request)) return;
      if (error === undefined) this.answer(id, (writer) => writer.uint(ttlSeconds));
      else this.refuse(id, error, view.leader);
    });
  }

  // --- Responses

  answer(id: number, body: Body): void {
    if (this.#closed) return;
    this.#trail?.answered(id);
    const writer = this.#replies.begin(id, Status.ok);
    try {
      body(writer);
    } catch (error) {
      // Replace the partly encoded response with an error.
      this.#replies.cancel();
      return this.refuse(id, asCoreError(error));
    }
    this.#endAnswer(id, 'not-applied');
  }

  /**
   * Finishes a response, or replaces it with an error if it is too large. An oversized frame would close the
   * connection.
   */
  #endAnswer(id: number, outcome: Outcome): void {
    const bodyBytes = this.#replies.length - this.#replies.bodyStart;
    if (bodyBytes > RESPONSE_BYTES_MAX) {
      this.#replies.cancel();
      return this.refuse(id, responseTooLarge(bodyBytes, outcome));
    }
    this.#replies.end();
    this.#answered();
  }

  refuse(id: number, error: CoreError, leader?: NodeId): void {
    if (this.#closed) return;
    this.#answered();
    this.failed(id, error, leader);
  }

  /** Sends an error for a request, or for a watch that cannot start or continue. */
  failed(id: number, error: CoreError, leader: NodeId | undefined): void {
    if (this.#closed) return;
    this.#trail?.refused(id, error);
    this.#flushSoon();
    const named = forUser(error, this.#core.access.name);
    writeFailure(this.#replies.begin(id, Status.error), named, this.#backend.addressOf(leader));
    this.#replies.end();
  }

  /** Called when the server has canceled a watch. */
  over(id: number): void {
    this.#trail?.forget(id);
  }

  /** Sends a watch message. Returns whether the client is keeping up. */
  message(id: number, encoded: Uint8Array): boolean {
    this.#replies.begin(id, Status.watch).raw(encoded);
    this.#replies.end();
    this.#flushSoon();
    return !this.#connection.connection.congested;
  }

  /** Counts a request as answered. */
  #answered(): void {
    // Subtract the average request size. The estimate is exact again once all requests are answered.
    this.#unansweredBytes -= this.#unansweredBytes / this.#unanswered;
    this.#unanswered -= 1;
    this.#flushSoon();
  }

  #flushSoon(): void {
    if (this.#flushing) return;
    this.#flushing = true;
    this.#dirty.add(this);
    this.#env.tasks.defer(this.#run);
  }

  /** Writes the buffered responses, if any. */
  flush(): void {
    this.#flushing = false;
    this.#dirty.delete(this);
    if (this.#closed || this.#replies.length === 0) return;
    const { connection } = this.#connection;
    connection.write(this.#replies.take());
    if (connection.congested) this.#watches.pauseAll();
    this.#considerPause();
  }

  /** Pauses reading while the client is not reading its responses, or too many requests are pending. */
  #considerPause(): void {
    const { connection } = this.#connection;
    const share = this.#paused ? 0.5 : 1;
    const over =
      connection.congested ||
      this.#unanswered > CONNECTION_REQUESTS_MAX * share ||
      this.#unansweredBytes + this.#admission.waitingBytes > CONNECTION_BYTES_MAX * share;
    if (over === this.#paused) return;
    this.#paused = over;
    if (over) connection.pause();
    else connection.resume();
  }
}
