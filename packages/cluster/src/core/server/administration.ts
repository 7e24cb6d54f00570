import { type ByteReader, ByteWriter } from '@quorate/patterns/base';
import { readMember, readRemoval } from '../../protocol/codec/admin-requests.ts';
import { readMemberStatus, writeMemberStatus } from '../../protocol/codec/statuses.ts';
import { readUserChange, writeAuthInfo } from '../../protocol/codec/users.ts';
import { readLeaseId, writeLeaseId } from '../../protocol/lease-id.ts';
import { asCoreError, coreError } from '../../protocol/messages.ts';
import { Operation } from '../../protocol/operations.ts';
import type { LeaseStatus } from '../../protocol/statuses.ts';
import type { Core, WholeNode } from '../core.ts';
import { Cost, type Sliced, WorkMeter } from '../machine/work-meter.ts';
import type { CoreBackend } from '../service/core-backend.ts';
import { encodeLeaseStatus } from '../service/leader/lease-status.ts';
import type { CheckedCore } from '../users/checked-core.ts';
import type { Body, ResponseSink } from './response-sink.ts';
import { checkResponseSize } from './response-size.ts';
import { SnapshotStreams } from './snapshot-streams.ts';

const LEASE_ID_BYTES_MAX = 10;

/** Serves the infrequent requests of a connection through the promise-based `Core` API. */
export class Administration {
  readonly #backend: CoreBackend;
  /** Returns the core for the connection's current user. */
  readonly #core: () => CheckedCore;
  readonly #answering: ResponseSink;
  readonly #snapshots: SnapshotStreams = new SnapshotStreams();

  constructor(backend: CoreBackend, core: () => CheckedCore, answering: ResponseSink) {
    this.#backend = backend;
    this.#core = core;
    this.#answering = answering;
  }

  /** Throws `BytesError` for a malformed body, and `CoreError` for an unknown operation. */
  serve(id: number, operation: number, body: ByteReader): void {
    const core = this.#core();
    switch (operation) {
      case Operation.status:
        return this.#answering.answer(id, (w) => w.text(JSON.stringify(core.status)));
      case Operation.health: {
        const health = nodeOf(core).health();
        return this.#answering.answer(id, (w) => w.text(JSON.stringify(health)));
      }
      case Operation.stopAdvice:
        return this.#answer(id, nodeOf(core).stopAdvice(), (advice) => (w) => w.text(JSON.stringify(advice)));
      case Operation.members:
        return this.#answering.answer(id, (w) => writeMembers(w, core.members));
      case Operation.leaseStatus:
        return this.#answerInSlices(id, core.leaseStatus(readLeaseId(body), { keys: body.boolean() }), encodeStatus);
      case Operation.leases:
        return this.#answerInSlices(id, core.leases(), encodeLeases);
      case Operation.hash:
        return this.#answer(id, core.hash(body.uint()), ({ hash, revision, compactRevision }) => (w) => {
          w.uint(hash);
          w.uint(revision);
          w.int(compactRevision);
        });
      case Operation.snapshot:
      case Operation.serializableSnapshot: {
        const options = { serializable: operation === Operation.serializableSnapshot };
        return this.#openCopy(id, core.permitCopy(options), core.snapshot(options));
      }
      case Operation.backup: {
        const without = (['kv', 'crdt'] as const).filter(() => body.boolean());
        return this.#openCopy(id, core.permitCopy(), core.backup({ without }));
      }
      case Operation.snapshotNext:
        return this.#answer(id, this.#snapshots.next(body.uint()), (chunk) => (w) => w.raw(chunk));
      case Operation.snapshotClose:
        this.#snapshots.end(body.uint());
        return this.#answering.answer(id, () => {});
      default:
        this.#serveChange(id, operation, body);
    }
  }

  /** The audit log records this request and not the reads of the stream, so a denial must be its response. */
  #openCopy(id: number, permitted: Promise<void>, chunks: AsyncIterable<Uint8Array>): void {
    const opened = permitted.then(() => this.#snapshots.open(chunks));
    this.#answer(id, opened, (stream) => (w) => w.uint(stream));
  }

  #serveChange(id: number, operation: number, body: ByteReader): void {
    const core = this.#core();
    const nothing = (): Body => () => {};
    switch (operation) {
      case Operation.addMember: {
        const { isLearner: learner, ...member } = readMemberStatus(body);
        return this.#answer(id, core.addMember(member, { learner }), (status) => (w) => writeMemberStatus(w, status));
      }
      case Operation.promoteMember:
        return this.#answer(id, core.promoteMember(body.uint()), nothing);
      case Operation.removeMember: {
        const { id: member, force } = readRemoval(body);
        return this.#answer(id, core.removeMember(member, { force }), nothing);
      }
      case Operation.updateMember:
        return this.#answer(id, core.updateMember(readMember(body)), nothing);
      case Operation.moveLeader:
        return this.#answer(id, core.moveLeader(body.uint()), nothing);
      case Operation.changeUsers:
        return this.#answer(id, core.users!.change(readUserChange(body)), nothing);
      case Operation.showUsers: {
        const [user, role] = [body.text(), body.text()];
        const subject = { user: user === '' ? undefined : user, role: role === '' ? undefined : role };
        return this.#answer(id, core.users!.show(subject), (shown) => (w) => writeAuthInfo(w, shown));
      }
      default:
        throw coreError('invalid-request', { detail: `operation ${operation} is unknown` });
    }
  }

  #answerInSlices<T>(id: number, result: Promise<T>, encode: (value: T) => Sliced<Uint8Array>): void {
    const encoded = result.then(
      (value) => new Promise<Uint8Array>((resolve) => this.#backend.slices.start(encode(value), () => true, resolve)),
    );
    const checked = encoded.then((bytes) => {
      const rejection = checkResponseSize(bytes.length);
      return rejection === undefined ? bytes : Promise.reject(rejection);
    });
    this.#answer(id, checked, (bytes) => (w) => w.raw(bytes));
  }

  #answer<T>(id: number, result: Promise<T>, body: (value: T) => Body): void {
    result.then(
      (value) => this.#answering.answer(id, body(value)),
      (error: unknown) => {
        this.#answering.refuse(id, asCoreError(error), this.#backend.view.leader);
      },
    );
  }

  close(): void {
    this.#snapshots.close();
  }
}

function nodeOf({ node }: Core): WholeNode {
  if (node === undefined) throw coreError('invalid-request', { detail: 'this server is not a whole node' });
  return node;
}

function encodeStatus(status: LeaseStatus): Sliced<Uint8Array> {
  return encodeLeaseStatus(status, status.keys);
}

function* encodeLeases(ids: readonly number[]): Sliced<Uint8Array> {
  const writer = new ByteWriter(LEASE_ID_BYTES_MAX * (ids.length + 1));
  const meter = new WorkMeter();
  writer.uint(ids.length);
  for (const id of ids) {
    writeLeaseId(writer, id);
    if (meter.spend(Cost.visit)) yield meter.nextSlice();
  }
  return writer.take();
}

function writeMembers(writer: ByteWriter, members: CoreBackend['core']['members']): void {
  writer.uint(members.length);
  for (const member of members) writeMemberStatus(writer, member);
}
