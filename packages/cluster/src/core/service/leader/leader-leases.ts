/**
 * Lease timing on the leader: renewals, remaining time and expiry.
 *
 * A deposed leader must not renew a lease that its successor is about to expire, so each renewal waits for a read
 * barrier. A new leader first writes `lease-epoch` and then restarts every lease's TTL, which covers any renewal by its
 * predecessor.
 */

import type { Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import { type ByteReader, ByteWriter, type Instant } from '@quorate/patterns/base';
import { LeaseTable, type LeaseTableEffect, type LeaseTableInput } from '@quorate/patterns/leases';
import { encodeCommand } from '../../../commands/encoding.ts';
import { CoreError } from '../../../protocol/errors.ts';
import { readLeaseId, writeLeaseId } from '../../../protocol/lease-id.ts';
import { coreError } from '../../../protocol/messages.ts';
import type { CallOptions, LeaseStatus } from '../../../protocol/statuses.ts';
import type { CoreMachine } from '../../machine/index.ts';
import type { LeaseListener } from '../../machine/leases/replicated-leases.ts';
import { asCluster } from '../../users/access.ts';
import type { ReadQueue } from '../reads/read-queue.ts';
import type { SlicedJobs } from '../sliced-jobs.ts';
import type { WriteSink } from '../writes/write-batch.ts';
import type { WriteQueue } from '../writes/write-queue.ts';
import { DEFAULT_TIMEOUT_MS, type LeaderCalls } from './leader-calls.ts';
import { LeaderRequest, type LeaderRpc } from './leader-rpc.ts';
import type { LeaderView } from './leader-view.ts';
import { decodeLeaseStatus, encodeLeaseStatus } from './lease-status.ts';

export interface LeaderLeasesParts {
  readonly env: Pick<Env, 'clock' | 'timers'>;
  readonly machine: CoreMachine;
  readonly view: LeaderView;
  readonly writes: WriteQueue;
  readonly reads: ReadQueue;
  readonly line: LeaderRpc;
  readonly calls: LeaderCalls;
  readonly slices: SlicedJobs;
  /**
   * Extra time for each lease after a leader change. It is the election timeout, because a deposed leader can take that
   * long to notice.
   */
  readonly extendMs: number;
}

/** Receives the result of a renewal. `ttlSeconds` is 0 if the lease does not exist. */
type KeptAlive = (error: CoreError | undefined, ttlSeconds: number, revision: number) => void;

/** Delay before a new leader retries the `lease-epoch` write with which it takes over the leases. */
const RETRY_MS = 500;
/** Maximum number of renewals waiting for the takeover. More are refused with `too-many-requests`. */
const EARLY_RENEWALS_MAX = 65_536;

/**
 * Maximum number of revocations in flight. Further expiries wait for these, so a backlog drains as fast as the cluster
 * commits, and leaves room for other writes.
 */
const REVOCATIONS_MAX = 4096;
/** How often a lease is extended while its renewal waits. It is well below the shortest TTL. */
const EXTEND_WAITING_MS = 500;

export class LeaderLeases implements LeaseListener, Disposable {
  readonly #parts: LeaderLeasesParts;
  readonly #table: LeaseTable = new LeaseTable({
    expiriesPerSecondMax: Number.POSITIVE_INFINITY,
    expiriesPerTickMax: REVOCATIONS_MAX / 4,
  });
  readonly #effects: LeaseTableEffect[] = [];
  readonly #subscription: Disposable;
  /** Leases whose revocation is in flight in this term. A second revocation could hit a new lease with the same id. */
  #expiring = new Set<number>();
  /** Renewals that wait for their read barrier, which a long write can delay by seconds. */
  readonly #renewing = new Set<{ readonly id: number }>();
  #extendedAt = Number.NEGATIVE_INFINITY;
  #timer: Disposable | undefined;
  #timerAt: Instant | undefined;
  #retry: Disposable | undefined;
  /** Whether this node's `lease-epoch` command is in flight. */
  #takingOver = false;
  /** Stops retries, which would otherwise continue forever because writes are refused. */
  #disposed = false;
  /**
   * Renewals that arrived before the takeover completed. Until then a late expiry from the previous leader may apply.
   */
  #early: { readonly id: number; readonly done: KeptAlive }[] = [];

  constructor(parts: LeaderLeasesParts) {
    this.#parts = parts;
    this.#subscription = parts.view.onChange(() => this.#leaderChanged());
    this.#respond();
    this.#leaderChanged();
  }

  // --- Taking over

  #leaderChanged(): void {
    const { view } = this.#parts;
    if (view.leads && view.term === this.#table.term) return;
    if (this.#table.term !== undefined) this.#step({ kind: 'demote' });
    this.#answerEarly((done) => done(coreError('not-leader'), 0, 0));
    if (view.leads) this.#takeOver();
  }

  #answerEarly(answer: (done: KeptAlive, id: number) => void): void {
    const early = this.#early;
    this.#early = [];
    for (const { id, done } of early) answer(done, id);
  }

  #takeOver(): void {
    const { view, writes } = this.#parts;
    if (!view.leads || this.#table.term === view.term || this.#takingOver) return;
    const { term } = view;
    this.#takingOver = true;
    const over = (raised: boolean): void => {
      this.#takingOver = false;
      if (raised && view.leads && view.term === term) this.#tookOver(term);
      else this.#takeOverLater();
    };
    const sink: WriteSink = { written: () => over(true), refused: () => over(false) };
    if (writes.add(encodeCommand({ kind: 'lease-epoch', term }), sink, 0) !== undefined) over(false);
  }

  #takeOverLater(): void {
    const { view, env } = this.#parts;
    if (!view.leads || this.#disposed || this.#retry !== undefined) return;
    this.#retry = after(env, RETRY_MS, () => {
      this.#retry = undefined;
      this.#takeOver();
    });
  }

  #tookOver(term: number): void {
    const { machine, extendMs } = this.#parts;
    const leases = Array.from(machine.leases, ({ id, ttlSeconds }) => ({ id, ttlMs: ttlSeconds * 1000 }));
    this.#expiring = new Set();
    this.#step({ kind: 'promote', term, leases, extendMs });
    this.#answerEarly((done, id) => this.#renew(id, done));
  }

  // --- Events from the state machine

  granted(id: number, ttlSeconds: number): void {
    this.#step({ kind: 'granted', id, ttlMs: ttlSeconds * 1000 });
  }

  revoked(id: number): void {
    this.#step({ kind: 'revoked', id });
  }

  // --- Expiry

  #step(input: LeaseTableInput): void {
    const now = this.#parts.env.clock.monotonic();
    this.#table.step(input, now, this.#effects);
    for (const effect of this.#effects.splice(0)) if (effect.kind === 'expire') this.#expire(effect.id, effect.term);
    this.#arm();
  }

  #arm(): void {
    const { deadline } = this.#table;
    if (this.#expiring.size >= REVOCATIONS_MAX) return;
    if (deadline === undefined || this.#disposed || (this.#timerAt !== undefined && this.#timerAt <= deadline)) return;
    this.#timer?.[Symbol.dispose]();
    this.#timerAt = deadline;
    this.#timer = this.#parts.env.timers.at(deadline, () => {
      this.#timerAt = undefined;
      this.#extendWaiting();
      this.#step({ kind: 'tick' });
    });
  }

  /** Keeps leases from expiring while their renewals wait. Extending a lease is always safe. */
  #extendWaiting(): void {
    const now = this.#parts.env.clock.monotonic();
    if (now - this.#extendedAt < EXTEND_WAITING_MS) return;
    this.#extendedAt = now;
    for (const { id } of this.#renewing) this.#table.step({ kind: 'renew', id }, now, []);
  }

  /** Proposes a revocation. Failures are ignored, because the table reports the lease again if it still exists. */
  #expire(id: number, leaderTerm: number): void {
    const { writes, machine } = this.#parts;
    const expiring = this.#expiring;
    if (expiring.has(id)) return;
    expiring.add(id);
    const over = (): void => {
      expiring.delete(id);
      this.#arm();
    };
    const revoke = asCluster(machine.users, encodeCommand({ kind: 'lease-revoke', id, leaderTerm }));
    if (writes.add(revoke, { written: over, refused: over }, 0) !== undefined) over();
  }

  // --- Renewal

  /** Renews a lease. `done` is called once, possibly synchronously. */
  keepAlive(id: number, done: KeptAlive): void {
    if (this.#parts.view.leads) this.#renew(id, done);
    else {
      this.#parts.line.ask(LeaderRequest.keepAlive, encodeId(id), DEFAULT_TIMEOUT_MS, (error, answer) => {
        if (answer === undefined) done(error, 0, 0);
        else done(undefined, answer.uint(), answer.uint());
      });
    }
  }

  keepAliveCall(
    id: number,
    options: CallOptions | undefined,
  ): Promise<{ readonly ttlSeconds: number; readonly revision: number }> {
    const decode = (answer: ByteReader): { ttlSeconds: number; revision: number } => ({
      ttlSeconds: answer.uint(),
      revision: answer.uint(),
    });
    const call = { what: 'keep a lease alive', question: LeaderRequest.keepAlive, body: encodeId(id), decode };
    return this.#parts.calls.call({ ...call, inDoubt: 'not-applied' }, options);
  }

  #renew(id: number, done: KeptAlive): void {
    const waiting = { id };
    this.#renewing.add(waiting);
    this.#table.step({ kind: 'renew', id }, this.#parts.env.clock.monotonic(), []);
    const failed = (error: CoreError): void => {
      this.#renewing.delete(waiting);
      done(error, 0, 0);
    };
    this.#whileLeading(failed, (now) => {
      this.#renewing.delete(waiting);
      const { machine } = this.#parts;
      const lease = machine.lease(id);
      if (lease === undefined) return done(undefined, 0, machine.revision);
      const renewed: LeaseTableEffect[] = [];
      this.#table.step({ kind: 'renew', id }, now, renewed);
      const [effect] = renewed;
      if (effect?.kind === 'refused' && effect.why === 'demoted') return this.#renewLater(id, done);
      done(undefined, effect?.kind === 'renewed' ? lease.ttlSeconds : 0, machine.revision);
    });
  }

  #renewLater(id: number, done: KeptAlive): void {
    if (this.#early.length >= EARLY_RENEWALS_MAX) done(coreError('too-many-requests'), 0, 0);
    else this.#early.push({ id, done });
  }

  async statusCall(id: number, options: (CallOptions & { keys?: boolean }) | undefined): Promise<LeaseStatus> {
    const writer = new ByteWriter(16);
    writeLeaseId(writer, id);
    writer.boolean(options?.keys ?? false);
    const call = { what: 'lease status', question: LeaderRequest.leaseStatus, body: writer.take() };
    const { calls, slices } = this.#parts;
    const decode = (answer: ByteReader): Uint8Array => answer.rest();
    const encoded = await calls.call({ ...call, decode, inDoubt: 'not-applied' }, options);
    const status = await new Promise<LeaseStatus | CoreError>((resolve) => {
      slices.start(decodeLeaseStatus(encoded), () => true, resolve);
    });
    if (status instanceof CoreError) throw status;
    return status;
  }

  *#encodedStatus(id: number, withKeys: boolean, now: Instant): Generator<undefined, Uint8Array> {
    const { machine } = this.#parts;
    const lease = machine.lease(id);
    if (lease === undefined) return yield* encodeLeaseStatus({ id, grantedSeconds: 0, remainingSeconds: -1 }, []);
    const { ttlSeconds } = lease;
    const remainingMs = this.#table.remainingMs(id, now);
    const remaining = remainingMs === undefined ? ttlSeconds : Math.floor(remainingMs / 1000);
    const status = { id, grantedSeconds: ttlSeconds, remainingSeconds: Math.min(ttlSeconds, remaining) };
    return yield* encodeLeaseStatus(status, withKeys ? yield* machine.leaseKeys(lease) : []);
  }

  /** Calls `then` once a read barrier confirms that this node has been the leader since this call. */
  #whileLeading(
    done: (error: CoreError, ttlSeconds: number, revision: number) => void,
    then: (now: Instant) => void,
  ): void {
    const { view, reads, env } = this.#parts;
    const { term } = view;
    const refused = reads.add({
      ready: (error) => {
        if (error !== undefined) done(error, 0, 0);
        // A barrier also succeeds on a follower, so check that this node still leads in the same term.
        else if (!view.leads || view.term !== term) done(coreError('not-leader'), 0, 0);
        else then(env.clock.monotonic());
      },
    });
    if (refused !== undefined) done(refused, 0, 0);
  }

  #respond(): void {
    const { line } = this.#parts;
    line.respond(LeaderRequest.keepAlive, (body, reply) => {
      this.#renew(readLeaseId(body), (error, ttlSeconds, revision) => {
        if (error !== undefined) return reply(error);
        const writer = new ByteWriter(16);
        writer.uint(ttlSeconds);
        writer.uint(revision);
        reply(writer.take());
      });
    });
    line.respond(LeaderRequest.leaseStatus, (body, reply) => {
      const id = readLeaseId(body);
      const keys = body.boolean();
      this.#whileLeading(reply, (now) =>
        this.#parts.slices.start(this.#encodedStatus(id, keys, now), () => true, reply),
      );
    });
  }

  [Symbol.dispose](): void {
    this.#disposed = true;
    this.#answerEarly((done) => done(coreError('stopped'), 0, 0));
    this.#subscription[Symbol.dispose]();
    this.#timer?.[Symbol.dispose]();
    this.#retry?.[Symbol.dispose]();
  }
}

function encodeId(id: number): Uint8Array {
  const writer = new ByteWriter(8);
  writeLeaseId(writer, id);
  return writer.take();
}
