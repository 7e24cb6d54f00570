import type { ByteReader } from '@quorate/patterns/base';
import { ANY, FILTER, rejects, throws } from '@quorate/patterns/base';
import { writeMember, writeRemoval } from '../protocol/codec/admin-requests.ts';
import {
  decodeReport,
  decodeStatus,
  readLeaseStatus,
  readMemberStatus,
  writeMemberStatus,
} from '../protocol/codec/statuses.ts';
import { readAuthInfo, writeUserChange } from '../protocol/codec/users.ts';
import type { CoreError } from '../protocol/errors.ts';
import type { NodeHealth, StopAdvice } from '../protocol/health.ts';
import { readLeaseId, writeLeaseId } from '../protocol/lease-id.ts';
import { Operation } from '../protocol/operations.ts';
import type { Alarm, AlarmRequest, AlarmResponse, MemberRecord } from '../protocol/requests.ts';
import type {
  BackupOptions,
  CallOptions,
  CoreStatus,
  LeaseStatus,
  MemberStatus,
  RemoveMemberOptions,
} from '../protocol/statuses.ts';
import type { AuthInfo, UserChange, UserSubject } from '../protocol/users.ts';
import { leaseId, list, text, wholeNumber } from './arguments.ts';
import { type AskOptions, decodeMembers, type Requester } from './calls/requester.ts';
import type { ServerLink } from './connection/server-link.ts';
import { CALL, checkCalls, READ } from './signatures.ts';

/** A chunk can wait for a range to elect a leader, or for the CRDT stores to synchronize. */
const BACKUP_CHUNK_TIMEOUT_MS = 60_000;

/**
 * Operator commands for members, alarms, leases, users and backups. Available as `client.cluster`.
 *
 * The cluster makes one membership change at a time. If a change rejects with outcome `unknown`, call {@link members}
 * to see whether it took effect.
 *
 * @example
 * const members = await client.cluster.members();
 * console.log(members.map(({ name }) => name));
 */
export class ClusterAdministration {
  static {
    checkCalls(ClusterAdministration, {
      status: rejects(CALL),
      health: rejects(CALL),
      stopAdvice: rejects(CALL),
      members: rejects(CALL),
      addMember: rejects(ANY, { ...CALL, learner: true }),
      promoteMember: rejects(ANY, CALL),
      removeMember: rejects(ANY, { ...CALL, force: true }),
      updateMember: rejects(ANY, CALL),
      moveLeader: rejects(ANY, CALL),
      alarm: rejects(ANY, CALL),
      leases: rejects(CALL),
      leaseStatus: rejects(ANY, { ...CALL, keys: true }),
      keepLeaseAlive: rejects(ANY, CALL),
      revokeLease: rejects(ANY, CALL),
      changeUsers: rejects(ANY, CALL),
      showUsers: rejects({ user: FILTER, role: FILTER }, CALL),
      hash: rejects(ANY, CALL),
      snapshot: throws(READ),
      backup: throws({ ...CALL, without: true }),
    });
  }

  readonly #requester: Requester;

  /** @internal */
  constructor(requester: Requester) {
    this.#requester = requester;
  }

  /** Returns the status of the member that this client is connected to. */
  status(options?: CallOptions): Promise<CoreStatus> {
    return this.#requester.ask('status', Operation.status, decodeStatus, options);
  }

  /** Returns the health of each store on the connected member. */
  health(options?: CallOptions): Promise<NodeHealth> {
    return this.#requester.ask<NodeHealth>('health', Operation.health, decodeReport, options);
  }

  /** Says whether the connected member may be stopped now. That member asks the replicas that would remain. */
  stopAdvice(options?: CallOptions): Promise<StopAdvice> {
    return this.#requester.ask<StopAdvice>('stop advice', Operation.stopAdvice, decodeReport, options);
  }

  /** Lists the cluster's members, as the connected member knows them. */
  members(options?: CallOptions): Promise<readonly MemberStatus[]> {
    return this.#requester.ask('list the members', Operation.members, decodeMembers, options);
  }

  /**
   * Adds a member. It joins as a non-voting learner unless `learner` is `false`, because a voter counts towards the
   * majority before it has any data.
   */
  addMember(
    member: Omit<MemberRecord, 'id'>,
    options?: CallOptions & { readonly learner?: boolean },
  ): Promise<MemberStatus> {
    return this.#once('add a member', Operation.addMember, readMemberStatus, options, (w) =>
      writeMemberStatus(w, { ...memberOf({ ...member, id: 0 }), isLearner: options?.learner ?? true }),
    );
  }

  /** Promotes a learner to a voter. Rejects with `learner-not-ready` until the learner has caught up. */
  promoteMember(id: number, options?: CallOptions): Promise<void> {
    return this.#once('promote a member', Operation.promoteMember, nothing, options, (w) =>
      w.uint(wholeNumber('id', id, 0)),
    );
  }

  /**
   * Removes a member permanently. Rejects with `member-not-found` for an unknown id, and with `unhealthy-cluster` and
   * the reason if the core or a range would lose its majority.
   */
  removeMember(id: number, options?: RemoveMemberOptions): Promise<void> {
    return this.#once('remove a member', Operation.removeMember, nothing, options, (w) =>
      writeRemoval(w, { id: wholeNumber('id', id, 0), force: options?.force === true }),
    );
  }

  /** Replaces a member's name and addresses. */
  updateMember(member: MemberRecord, options?: CallOptions): Promise<void> {
    return this.#once('update a member', Operation.updateMember, nothing, options, (w) =>
      writeMember(w, memberOf(member)),
    );
  }

  /** Transfers leadership to the voter with id `to`. With 0, the leader chooses its successor. */
  moveLeader(to: number, options?: CallOptions): Promise<void> {
    return this.#once('move the leader', Operation.moveLeader, nothing, options, (w) =>
      w.uint(wholeNumber('to', to, 0)),
    );
  }

  /** Activates or deactivates an alarm, such as `no-space`. Resolves with the alarms affected. */
  async alarm(request: Omit<AlarmRequest, 'kind'>, options?: CallOptions): Promise<readonly Alarm[]> {
    return (await this.#requester.write<AlarmResponse>({ kind: 'alarm', ...request }, options)).alarms;
  }

  /** Lists the ids of all leases. */
  leases(options?: CallOptions): Promise<readonly number[]> {
    return this.#requester.ask('list the leases', Operation.leases, decodeIds, options);
  }

  /** Returns the granted and remaining time of any client's lease, and its keys if `keys` is set. */
  leaseStatus(id: number, options?: CallOptions & { readonly keys?: boolean }): Promise<LeaseStatus> {
    return this.#requester.ask('lease status', Operation.leaseStatus, readLeaseStatus, options, (w) => {
      writeLeaseId(w, leaseId('id', id));
      w.boolean(options?.keys ?? false);
    });
  }

  /** Renews any client's lease once. Resolves with its new TTL in seconds, or 0 if the lease does not exist. */
  keepLeaseAlive(id: number, options?: CallOptions): Promise<number> {
    const decode = (reader: ByteReader): number => reader.uint();
    return this.#requester.ask('keep a lease alive', Operation.keepAlive, decode, options, (w) =>
      writeLeaseId(w, leaseId('id', id)),
    );
  }

  /** Revokes any client's lease and deletes its keys. */
  async revokeLease(id: number, options?: CallOptions): Promise<void> {
    await this.#requester.write({ kind: 'lease-revoke', id: leaseId('id', id) }, options);
  }

  /**
   * Changes a user or role, or enables or disables authentication. Passwords are sent as they are, so use TLS between
   * machines.
   */
  changeUsers(change: UserChange, options?: CallOptions): Promise<void> {
    return this.#once('change the users', Operation.changeUsers, nothing, options, (w) => writeUserChange(w, change));
  }

  /** Returns one user, one role, or by default all users and roles. */
  showUsers(subject: UserSubject = {}, options?: CallOptions): Promise<AuthInfo> {
    return this.#requester.ask('list the users', Operation.showUsers, readAuthInfo, options, (w) => {
      w.text(subject.user ?? '');
      w.text(subject.role ?? '');
    });
  }

  /**
   * Returns a hash of all key versions up to `revision` (0 for the latest). Members with the same data return the same
   * hash.
   */
  hash(
    revision = 0,
    options?: CallOptions,
  ): Promise<{ readonly hash: number; readonly revision: number; readonly compactRevision: number }> {
    return this.#requester.ask('hash', Operation.hash, decodeHash, options, (w) =>
      w.uint(wholeNumber('revision', revision, 0)),
    );
  }

  /**
   * Streams a backup of the core in chunks. For all stores, use {@link backup}.
   *
   * Rejects if the connection closes midway; a partial backup is unusable. A server streams at most two backups per
   * client at a time, and refuses more with `too-many-requests`. Ending the iteration frees the slot immediately.
   *
   * With `serializable`, the backup holds the connected member's local state. That needs no leader, but may lack the
   * latest writes.
   */
  async *snapshot(options?: CallOptions & { readonly serializable?: boolean }): AsyncGenerator<Uint8Array, void> {
    const operation = options?.serializable === true ? Operation.serializableSnapshot : Operation.snapshot;
    yield* this.#stream('snapshot', operation, options);
  }

  /**
   * Streams a backup of the core, the transactional key-value store and, if the connected member hosts them, the CRDT
   * stores. It needs the root role, and counts as one of the two streams of {@link snapshot}. `quorate restore` reads
   * a file with these chunks. Unlike one from `quorate backup`, it has no checksum.
   *
   * Rejects if a store is unavailable, unless it is listed in `without`. `timeoutMs` applies to each chunk, and its
   * default is one minute.
   */
  async *backup({ without = [], ...options }: CallOptions & BackupOptions = {}): AsyncGenerator<Uint8Array, void> {
    yield* this.#stream('backup', Operation.backup, { timeoutMs: BACKUP_CHUNK_TIMEOUT_MS, ...options }, (w) => {
      w.boolean(without.includes('kv'));
      w.boolean(without.includes('crdt'));
    });
  }

  async *#stream(
    what: string,
    operation: number,
    options: CallOptions | undefined,
    encode?: Parameters<Requester['ask']>[4],
  ): AsyncGenerator<Uint8Array, void> {
    const close = (id: number, link: ServerLink): void => this.#closeSnapshot(id, link);
    const { id, link } = await this.#requester.open(what, operation, options, close, encode);
    using _held = this.#requester.hold(link);
    try {
      for (;;) {
        const chunk = await this.#once(
          what,
          Operation.snapshotNext,
          (reader) => reader.rest(),
          { ...options, only: link },
          (w) => w.uint(id),
        );
        if (chunk.length === 0) return;
        yield chunk;
      }
    } finally {
      close(id, link);
    }
  }

  /** Ignores the caller's signal and timeout, so that the server frees the snapshot even after an abort. */
  #closeSnapshot(id: number, link: ServerLink): void {
    const options = { only: link, essential: true };
    this.#once('snapshot', Operation.snapshotClose, nothing, options, (w) => w.uint(id)).catch(() => {});
  }

  #once<T>(
    what: string,
    operation: number,
    decode: (reader: ByteReader) => T | CoreError,
    options: AskOptions | undefined,
    encode?: Parameters<Requester['ask']>[4],
  ): Promise<T> {
    return this.#requester.ask(what, operation, decode, { ...options, retryPolicy: 'never' }, encode);
  }
}

function nothing(): void {}

function memberOf({ id, name, peerAddress, clientUrls }: MemberRecord): MemberRecord {
  return {
    id: wholeNumber('id', id, 0),
    name: text('name', name),
    peerAddress: text('peerAddress', peerAddress),
    clientUrls: list('clientUrls', clientUrls).map((url) => text('clientUrls', url)),
  };
}

function decodeIds(reader: ByteReader): readonly number[] {
  const ids: number[] = [];
  for (let left = reader.count(); left > 0; left--) ids.push(readLeaseId(reader));
  return ids;
}

function decodeHash(reader: ByteReader): { hash: number; revision: number; compactRevision: number } {
  return { hash: reader.uint(), revision: reader.uint(), compactRevision: reader.int() };
}
