/**
 * A session outlives its connections, and expires when the servers have not heard from it within its timeout. This
 * client sends no pings: the session lives only while it is used, as a lease should.
 */

import { EngineError } from '../../runtime/errors/engine-error.ts';
import { certificateFault } from '../net/certificates.ts';
import { type Access, CONNECT_MS, Connection, type SessionCredentials, ZooKeeperRefusal } from './connection.ts';
import { LeaderContact, type Timing } from './leader-contact.ts';
import {
  type Acl,
  type Change,
  CONTAINER,
  EPHEMERAL_SEQUENTIAL,
  Op,
  Refused,
  readMulti,
  type Stat,
  type WireReader,
  type WireWriter,
  writeCreate,
  writeMulti,
} from './wire.ts';

const SILENT_MAX_MS = 5000;
const NOTHING = new Uint8Array(0);
/** The operations of leases that a follower forwards to the leader. */
const BY_LEADER: readonly number[] = [Op.sync, Op.createWithStat, Op.multi];
const CONFLICTS: readonly number[] = [Refused.noNode, Refused.nodeExists, Refused.badVersion, Refused.notEmpty];

/** What the sessions of one backend share. */
export interface Ensemble extends Access {
  readonly prefix: string;
  /** Resolves if the addresses belong to one ensemble. */
  check(): Promise<void>;
  /** The latest transaction id that any of them has seen. */
  readonly seen: { zxid: bigint };
}

export interface SessionTiming extends Timing {
  /** A session reconnects after being idle for this fraction of its timeout. */
  readonly idlePart: number;
}

export class Session {
  readonly #access: Ensemble;
  readonly #acl: Acl;
  readonly #timeoutMs: number;
  readonly #idleMaxMs: number;
  readonly #hearing: LeaderContact;
  #credentials: SessionCredentials;
  #connection: Connection | undefined;
  #confirming: Promise<unknown> = Promise.resolve();
  #nextConfirmation: Promise<unknown> | undefined;
  #opening: Promise<Connection> | undefined;
  #at = 0;
  /** Consecutive connections whose handshake timed out. */
  #unanswered = 0;
  #isOver = false;

  constructor(access: Ensemble, timeoutMs: number, timing: SessionTiming) {
    this.#access = access;
    this.#hearing = new LeaderContact(timing);
    // A larger value does not fit on the wire, and no server would grant it.
    this.#timeoutMs = Math.min(Math.ceil(timeoutMs), 0x7fffffff);
    this.#idleMaxMs = this.#timeoutMs * timing.idlePart;
    this.#acl = access.digest === undefined ? { scheme: 'world', id: 'anyone' } : { scheme: 'auth', id: '' };
    this.#credentials = { id: 0n, password: new Uint8Array(16), timeoutMs: this.#timeoutMs };
  }

  /** Whether it has expired or been abandoned, with all its ephemeral nodes. */
  get isOver(): boolean {
    return this.#isOver;
  }

  get id(): bigint {
    return this.#credentials.id;
  }

  /** An upper bound on how much of its timeout has passed. */
  get renewalLagMs(): number {
    return this.#hearing.renewalLagMs;
  }

  /** Closes an idle connection. The next request reconnects to the same server. */
  disconnect(): void {
    if (this.#connection?.isIdle !== true) return;
    this.#connection.close();
    this.#connection = undefined;
  }

  /**
   * A server reads from its own copy, which may lag. After this call it has everything that the leader had committed.
   */
  async sync(): Promise<void> {
    const { prefix, seen } = this.#access;
    const wanted = seen.zxid;
    const zxid = await this.#ask(
      Op.sync,
      (writer) => writer.text('/'),
      (_reader, at) => at,
    );
    // Another session may have acquired a lock from this leader's successor, and reads under that lock must see the
    // successor's state.
    if (zxid < wanted) await this.confirm(prefix);
  }

  /**
   * Like `sync`, but through a quorum, because a deposed leader answers a `sync` by itself. It is a write, so callers
   * that arrive while one is in flight share the next.
   *
   * @param path Any readable path, which need not exist.
   */
  confirm(path: string): Promise<unknown> {
    this.#nextConfirmation ??= this.#confirming.then(() => {
      this.#nextConfirmation = undefined;
      const confirmed = this.multi([{ op: 'check', path, version: -1 }]);
      this.#confirming = confirmed.catch(() => {});
      return confirmed;
    });
    return this.#nextConfirmation;
  }

  async children(path: string): Promise<string[] | undefined> {
    return this.#optional(Op.getChildren, path, (reader) => reader.texts());
  }

  async stat(path: string): Promise<Stat | undefined> {
    return this.#optional(Op.exists, path, (reader) => reader.stat());
  }

  async data(path: string): Promise<{ readonly data: Uint8Array; readonly stat: Stat } | undefined> {
    return this.#optional(Op.getData, path, (reader) => ({ data: reader.bytes(), stat: reader.stat() }));
  }

  /** Creates an ephemeral sequential node whose name starts with `path`. */
  async queue(path: string): Promise<{ readonly path: string; readonly stat: Stat }> {
    return this.#ask(
      Op.createWithStat,
      (writer) => writeCreate(writer, path, NOTHING, this.#acl, EPHEMERAL_SEQUENTIAL),
      (reader) => ({ path: reader.text(), stat: reader.stat() }),
    );
  }

  /** Creates a node and its ancestors. The servers delete a `container` some time after its last child. */
  async ensure(path: string, kind: 'container' | 'persistent'): Promise<void> {
    const parent = path.slice(0, path.lastIndexOf('/'));
    const isContainer = kind === 'container';
    const create = (): Promise<void> =>
      this.#ask(
        isContainer ? Op.createContainer : Op.create,
        (writer) => writeCreate(writer, path, NOTHING, this.#acl, isContainer ? CONTAINER : 0),
        () => {},
      );
    for (let attempt = 1; ; attempt++) {
      try {
        return await create();
      } catch (error) {
        const code = codeOf(error);
        if (code === Refused.nodeExists) return;
        if (code !== Refused.noNode || parent === '' || attempt > 1) throw error;
        await this.ensure(parent, 'persistent');
      }
    }
  }

  /** Returns false if the node did not exist. */
  async remove(path: string): Promise<boolean> {
    try {
      await this.#ask(
        Op.delete,
        (writer) => writer.text(path).int(-1),
        () => {},
      );
      return true;
    } catch (error) {
      if (codeOf(error) !== Refused.noNode) throw error;
      return false;
    }
  }

  /**
   * Applies all changes atomically. On a conflict, `refused` says which one failed. `zxid` is the transaction id of the
   * changed nodes.
   */
  async multi(
    changes: readonly Change[],
  ): Promise<{ refused: { at: number; code: number } | undefined; zxid: bigint }> {
    const answer = await this.#ask(
      Op.multi,
      (writer) => writeMulti(writer, changes, this.#acl),
      (reader, zxid) => ({ refused: readMulti(reader), zxid }),
    );
    if (answer.refused === undefined || CONFLICTS.includes(answer.refused.code)) return answer;
    throw this.#translated(new ZooKeeperRefusal(answer.refused.code));
  }

  /**
   * Waits until the node's children change or it is deleted. Returns false if the connection or `signal` ends first.
   */
  async untilChanged(path: string, signal: AbortSignal): Promise<boolean> {
    const connection = await this.#connected();
    const rings = connection.events.listen(path, signal);
    const next = rings.next();
    try {
      await connection.ask(
        Op.getChildren,
        (writer) => writer.text(path).boolean(true),
        () => {},
      );
      return (await next).done !== true;
    } catch (error) {
      if (!(error instanceof ZooKeeperRefusal && error.code === Refused.noNode)) throw error;
      // No watch was set, so end the listener by hand.
      connection.events.notify(path);
      return true;
    } finally {
      void rings.return();
    }
  }

  async #optional<T>(type: number, path: string, read: (reader: WireReader) => T): Promise<T | undefined> {
    try {
      return await this.#ask(type, (writer) => writer.text(path).boolean(false), read);
    } catch (error) {
      if (codeOf(error) !== Refused.noNode) throw error;
      return undefined;
    }
  }

  async #ask<T>(
    type: number,
    write: (writer: WireWriter) => void,
    read: (reader: WireReader, zxid: bigint) => T,
  ): Promise<T> {
    const isByLeader = BY_LEADER.includes(type);
    // A read must stay on the server that has just been synced for it, however long that took.
    const idleMs = isByLeader ? this.#hearing.idleMs : this.#hearing.quietMs;
    // An idle session may be about to expire, or may have during a pause. A new connection reaches the leader
    // immediately.
    if (idleMs > this.#idleMaxMs) this.disconnect();
    const connection = await this.#connected();
    const answered = this.#hearing.asks(isByLeader);
    try {
      const answer = await connection.ask(type, write, (reader, zxid) => {
        const { seen } = this.#access;
        if (zxid > seen.zxid) seen.zxid = zxid;
        return read(reader, zxid);
      });
      if (connection === this.#connection) answered();
      return answer;
    } catch (error) {
      throw this.#translated(error);
    }
  }

  #translated(error: unknown): unknown {
    if (!(error instanceof ZooKeeperRefusal)) return error;
    const { code } = error;
    const details = { cause: error, outcome: 'not-applied' } as const;
    if (code === Refused.sessionExpired) this.#isOver = true;
    if (code === Refused.sessionExpired || code === Refused.sessionMoved)
      return new EngineError('unavailable', 'ZooKeeper: the session has ended', details);
    if (code === Refused.throttled)
      return new EngineError('unavailable', 'ZooKeeper: the server is overloaded and throttled the request', details);
    if (code === Refused.quotaExceeded)
      return new EngineError('unavailable', 'ZooKeeper: the hard quota of the prefix is exceeded: raise it', details);
    if (code === Refused.requestTimeout)
      return new EngineError('unavailable', 'ZooKeeper: the request timed out on the server', {
        cause: error,
        outcome: 'unknown',
      });
    if (code === Refused.localSession)
      return new EngineError(
        'refused',
        'ZooKeeper: a local session cannot hold locks: set localSessionsUpgradingEnabled',
        details,
      );
    if (code === Refused.noAuth || code === Refused.loginRequired) {
      const advice =
        'set digest (name:password) to a user with create and write access under the prefix; SASL is not supported';
      return new EngineError('refused', `ZooKeeper: permission denied: ${advice}`, {
        ...details,
        reason: 'permission-denied',
      });
    }
    return new EngineError('refused', `ZooKeeper: refused with code ${code}`, {
      ...details,
      reason: 'possibly-transient',
    });
  }

  async #connected(): Promise<Connection> {
    if (this.#connection?.isClosed === false) return this.#connection;
    if (this.#isOver) throw ended();
    this.#opening ??= this.#open().finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  async #open(): Promise<Connection> {
    const { addresses } = this.#access;
    await this.#access.check();
    const silentMs = Math.min(SILENT_MAX_MS, this.#timeoutMs / 3);
    let failure: unknown;
    const refusals: unknown[] = [];
    // The server whose connection has ended is tried last.
    if (this.#connection !== undefined) this.#at += 1;
    for (let i = 0; i < addresses.length; i++) {
      const address = addresses[this.#at % addresses.length]!;
      const connected = this.#hearing.connects();
      try {
        const { connection, credentials } = await Connection.open(address, this.#credentials, this.#access, silentMs);
        this.#accept(connection, credentials);
        connected();
        this.#unanswered = 0;
        return connection;
      } catch (error) {
        if (this.#isOver) throw error;
        // The other servers may have the right certificate.
        const fault = error instanceof EngineError ? error : certificateFault('ZooKeeper', address.host, error);
        if (fault?.code === 'refused') refusals.push(fault);
        if (fault?.reason === 'no-response') this.#unanswered += 1;
        failure = error;
        this.#at += 1;
      }
    }
    // Each handshake may have kept the session alive, with leases that have ended here and cannot be released. Abandon
    // it.
    if (this.id !== 0n && this.#unanswered * CONNECT_MS >= this.#timeoutMs) this.#isOver = true;
    if (2 * refusals.length > addresses.length) throw refusals[0];
    const { message, reason } = failure as EngineError;
    const tls = this.#access.tls === undefined ? 'requires TLS (set tls)' : 'does not use TLS on this port';
    const hint =
      reason === 'connection-closed'
        ? `; the server may have no quorum, may have reached maxClientCnxns for this address, or possibly ${tls}`
        : '';
    throw new EngineError('unavailable', message + hint, { reason, outcome: 'not-applied', cause: failure });
  }

  #accept(connection: Connection, credentials: SessionCredentials): void {
    if (credentials.id === 0n) {
      this.#isOver = true;
      connection.close();
      throw ended();
    }
    if (credentials.timeoutMs < this.#timeoutMs) {
      connection.close();
      const most = `its sessions last at most ${credentials.timeoutMs} ms`;
      throw new EngineError(
        'refused',
        `ZooKeeper: ${most}, not ${this.#timeoutMs}: set { ttlMs: ${credentials.timeoutMs} } or less, or raise maxSessionTimeout; records and lists need 10000`,
      );
    }
    // This server may lack the session's writes, and it answers in order, so sync first. Sending `lastZxidSeen` instead
    // would be refused permanently after a restore.
    if (this.#credentials.id !== 0n) connection.ask(Op.sync, (writer) => writer.text('/'), ignore).catch(ignore);
    this.#credentials = { ...credentials, timeoutMs: this.#timeoutMs };
    this.#connection = connection;
  }
}

/** The sessions for one purpose, by timeout. */
export class Sessions {
  readonly #access: Ensemble;
  readonly #timing: SessionTiming;
  readonly #sessions = new Map<number, Session>();

  constructor(access: Ensemble, timing: SessionTiming) {
    this.#access = access;
    this.#timing = timing;
  }

  disconnect(): void {
    for (const session of this.#sessions.values()) session.disconnect();
  }

  /** Runs `work` on a session, and once more on a new one if that had expired while idle. */
  async on<T>(timeoutMs: number, work: (session: Session) => Promise<T>): Promise<T> {
    const session = this.#session(timeoutMs);
    try {
      return await work(session);
    } catch (error) {
      if (!session.isOver) throw error;
    }
    return work(this.#session(timeoutMs));
  }

  #session(timeoutMs: number): Session {
    const present = this.#sessions.get(timeoutMs);
    if (present?.isOver === false) return present;
    const session = new Session(this.#access, timeoutMs, this.#timing);
    this.#sessions.set(timeoutMs, session);
    return session;
  }
}

function ignore(): void {}

const ended = (): EngineError =>
  new EngineError('unavailable', 'ZooKeeper: the session has ended', { outcome: 'not-applied' });

export const codeOf = (error: unknown): number | undefined =>
  ((error as Error).cause as ZooKeeperRefusal | undefined)?.code;
