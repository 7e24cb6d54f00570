import { type ByteReader, ByteWriter } from '@quorate/patterns/base';
import { readMember, readRemoval, writeMember, writeRemoval } from '../../../protocol/codec/admin-requests.ts';
import { readMemberStatus, writeMemberStatus } from '../../../protocol/codec/statuses.ts';
import { CoreError } from '../../../protocol/errors.ts';
import { coreError } from '../../../protocol/messages.ts';
import type { MemberRecord } from '../../../protocol/requests.ts';
import type { CallOptions, MemberStatus, RemoveMemberOptions } from '../../../protocol/statuses.ts';
import type { LeaderCalls } from '../leader/leader-calls.ts';
import { LeaderRequest, type LeaderRpc } from '../leader/leader-rpc.ts';
import type { LeaderView } from '../leader/leader-view.ts';
import type { Membership } from './membership.ts';

const NOTHING: Uint8Array = new Uint8Array(0);
/** The default timeout. A membership change takes several round trips and may wait for slow disks. */
const CHANGE_TIMEOUT_MS = 10_000;

/** Forwards membership changes from any member to the leader. */
export class MemberCalls {
  readonly #calls: LeaderCalls;
  readonly #membership: Membership;
  readonly #view: LeaderView;
  readonly #self: number;
  readonly #catchUp: () => Promise<void>;

  constructor(parts: {
    readonly line: LeaderRpc;
    readonly calls: LeaderCalls;
    readonly membership: Membership;
    readonly view: LeaderView;
    readonly self: number;
    /** Resolves when this node has applied all changes so far, or rejects after a short timeout. */
    readonly catchUp: () => Promise<void>;
  }) {
    const { line, membership } = parts;
    this.#calls = parts.calls;
    this.#membership = membership;
    this.#view = parts.view;
    this.#self = parts.self;
    this.#catchUp = parts.catchUp;
    this.#respond(line, LeaderRequest.addMember, async (body) => {
      const { isLearner, ...member } = readMemberStatus(body);
      return encode(writeMemberStatus, await membership.add(member, isLearner));
    });
    this.#respond(line, LeaderRequest.promoteMember, (body) => done(membership.promote(body.uint())));
    this.#respond(line, LeaderRequest.removeMember, (body) => {
      const { id, force } = readRemoval(body);
      return done(membership.remove(id, force));
    });
    this.#respond(line, LeaderRequest.updateMember, (body) => done(membership.update(readMember(body))));
    this.#respond(line, LeaderRequest.moveLeader, (body) => done(membership.moveLeader(body.uint())));
  }

  add(member: Omit<MemberRecord, 'id'>, learner: boolean, options: CallOptions): Promise<MemberStatus> {
    const body = encode(writeMemberStatus, { ...member, id: 0, isLearner: learner });
    return this.#change('add a member', LeaderRequest.addMember, body, readMemberStatus, options);
  }

  promote(id: number, options: CallOptions | undefined): Promise<void> {
    return this.#change('promote a member', LeaderRequest.promoteMember, number(id), nothing, options);
  }

  /** Removes a member. If it is the leader, leadership is transferred first. */
  async remove(id: number, options: RemoveMemberOptions | undefined): Promise<void> {
    if (this.#view.leader === id) await this.#handOver(id, options);
    const isLeaving = id === this.#self;
    const body = encode(writeRemoval, { id, force: options?.force === true });
    return this.#change('remove a member', LeaderRequest.removeMember, body, nothing, options, isLeaving);
  }

  update(member: MemberRecord, options: CallOptions | undefined): Promise<void> {
    return this.#change('update a member', LeaderRequest.updateMember, encode(writeMember, member), nothing, options);
  }

  moveLeader(to: number, options: CallOptions | undefined): Promise<void> {
    return this.#change('move the leader', LeaderRequest.moveLeader, number(to), nothing, options);
  }

  /**
   * Tries to transfer leadership; 0 lets the leader choose. Failure is ignored, because a removed leader steps down
   * anyway.
   */
  async #handOver(id: number, options: CallOptions | undefined): Promise<void> {
    try {
      const successor = id === this.#self ? this.#membership.successor() : undefined;
      if (id !== this.#self || successor !== undefined) await this.moveLeader(successor ?? 0, options);
    } catch (error) {
      if (!(error instanceof CoreError)) throw error;
    }
  }

  /** Runs a change on the leader, then waits until this node's member list shows it, unless this node was removed. */
  async #change<T>(
    what: string,
    question: number,
    body: Uint8Array,
    decode: (answer: ByteReader) => T,
    options: CallOptions | undefined,
    isLeaving = false,
  ): Promise<T> {
    const timeoutMs = options?.timeoutMs ?? CHANGE_TIMEOUT_MS;
    const call = { what, question, body, decode, inDoubt: 'unknown' } as const;
    const answer = await this.#calls.call(call, { ...options, timeoutMs });
    if (!this.#view.leads && !isLeaving) await this.#catchUp().catch(() => {});
    return answer;
  }

  #respond(line: LeaderRpc, question: number, execute: (body: ByteReader) => Promise<Uint8Array>): void {
    line.respond(question, (body, reply) => {
      execute(body).then(reply, (error: unknown) => {
        reply(
          error instanceof CoreError ? error : coreError('unavailable', { detail: String(error), outcome: 'unknown' }),
        );
      });
    });
  }
}

function number(value: number): Uint8Array {
  return encode((writer, v: number) => writer.uint(v), value);
}

function encode<T>(write: (writer: ByteWriter, value: T) => void, value: T): Uint8Array {
  const writer = new ByteWriter(64);
  write(writer, value);
  return writer.take();
}

function nothing(): void {}

async function done(change: Promise<void>): Promise<Uint8Array> {
  await change;
  return NOTHING;
}
