/**
 * Quorum writes. The caller's node forwards a write to one owner, the coordinator, which applies it to its own state
 * and replicates the delta. Only owners act as writers, so the causal metadata of a key stays small.
 */

import { after, doubling, sleep, waitAtMost } from '@quorate/env/async';
import { ByteWriter, Instant, reasonOf } from '@quorate/patterns/base';
import type { Json } from '@quorate/patterns/crdt';
import { decodeCrdt, enableWinsFlag, encodeCrdt } from '@quorate/patterns/crdt';
import type { Members } from '../../../membership/index.ts';
import { CoreError } from '../../../protocol/errors.ts';
import { RETRY_HINTS } from '../../../protocol/retry-hints.ts';
import { authorOf, deltaOf, type Edit, isReplacing, keysIn, needsState } from '../../api/edits.ts';
import { transferTimeMs } from '../../api/store-options.ts';
import { isDurableWithin } from '../../disk/disk-timeout.ts';
import { encodeState } from '../../records/entry.ts';
import type { KindName } from '../../records/kinds.ts';
import type { Change } from '../../records/records.ts';
import type { PauseDetector } from '../../recovery/pause-detector.ts';
import { MergeResult, writeChanges } from '../../replication/codec.ts';
import { observedStateOf, SessionGuard } from '../../sessions/observed-state.ts';
import { nameOf, readTarget, type Target, writeTarget } from '../replicas/holdings.ts';
import { type PartitionRequest, type PartitionResponse, RequestType } from '../rpc/partition-rpc.ts';
import { expectSameType, PROCESS_PAUSED } from '../rpc/refusals.ts';
import { byPreference, type QuorumOptions, type ReadSettings, type Reads, stopped, whyUnassigned } from './reads.ts';
import { responsiveSloppyReplicas, sloppyReplicas } from './sloppy-quorum.ts';

const WAIT_MS = 10;
const WAIT_MAX_MS = 320;
const retryDelayMs = /* @__PURE__ */ doubling(WAIT_MS, WAIT_MAX_MS);
/** With a sloppy quorum, a stand-in receives the write if an owner has not responded within this time. */
const BYPASS_MS = 500;

export interface WriteSettings extends ReadSettings {
  /**
   * Set if `copies` is the default, which shrinks with the number of owners. A value that the caller chose does not.
   */
  readonly isDefaultQuorum?: boolean | undefined;
}

export class Writes {
  readonly #options: QuorumOptions;
  readonly #reads: Reads;
  readonly #pauses: Pick<PauseDetector, 'doubt'>;
  readonly #members: Pick<Members, 'isThere'>;
  /** The number of writes that this node is coordinating for other nodes. */
  owed = 0;

  constructor(
    options: QuorumOptions,
    reads: Reads,
    pauses: Pick<PauseDetector, 'doubt'>,
    members: Pick<Members, 'isThere'>,
  ) {
    this.#members = members;
    this.#pauses = pauses;
    this.#options = options;
    this.#reads = reads;
  }

  /** Rejects with the outcome `not-applied` if no node can have applied the write, and `unknown` otherwise. */
  async write(target: Target, edit: Edit, settings: WriteSettings): Promise<void> {
    const { env, startupUntil } = this.#options;
    const { retries } = this.#reads;
    const startedAt = env.clock.monotonic();
    if (startedAt >= settings.until) throw notWritten(target, 'it timed out while queued behind earlier calls');
    retries.begin(startedAt);
    for (let attempt = 1; ; attempt++) {
      const waitMs = retryDelayMs(attempt);
      const failure = await this.#attempt(target, edit, settings);
      if (failure === undefined) return;
      if (this.#options.isClosed()) throw stopped();
      if (Instant.add(env.clock.monotonic(), waitMs) >= settings.until) throw failure;
      // These retries do not use the budget: the cluster is starting, or no request was sent.
      const skipsBudget = env.clock.monotonic() < startupUntil || !this.canBeAsked(target);
      await (skipsBudget ? sleep(env, waitMs) : retries.pause(waitMs, settings.until));
    }
  }

  /** Coordinates a write for another node. */
  async answer({ place, body }: PartitionRequest): Promise<Uint8Array | PartitionResponse> {
    const { env } = this.#options;
    const target = readTarget(place, body);
    const edit: Edit = { name: body.text(), args: JSON.parse(body.text()) as Json[], atMs: body.int() };
    const [copies, answers, isSloppy, leftMs] = [body.uint(), body.uint(), body.boolean(), body.uint()];
    let seen = body.remaining === 0 ? undefined : decodeCrdt(enableWinsFlag, body.rest());
    const sight =
      seen &&
      new SessionGuard(seen, (more) => {
        seen = enableWinsFlag.merge(seen!, more);
      });
    const until = Instant.add(env.clock.monotonic(), leftMs);
    this.owed += 1;
    try {
      await this.#coordinate(target, edit, { copies, answers, isSloppy, until, sight }, this.#pauses.doubt());
      return seen === undefined ? new Uint8Array(0) : encodeCrdt(enableWinsFlag, seen);
    } catch (error) {
      // Send only the reason: the requesting process adds the key's name to its own error.
      const why = error instanceof WriteError ? error.reason : reasonOf(error);
      const isUnknown = error instanceof CoreError && error.outcome === 'unknown';
      return isUnknown ? { kind: 'failed', outcome: 'unknown', why } : { kind: 'refused', why };
    } finally {
      this.owed -= 1;
    }
  }

  canBeAsked({ place }: Target): boolean {
    const { ring, rpc } = this.#options;
    return ring.at(place)?.owners.some((owner) => rpc.isUp(owner) && !rpc.isSilent(owner)) === true;
  }

  /**
   * Returns undefined on success, or the error of an attempt that is worth retrying. Rejects if a retry is pointless.
   */
  async #attempt(target: Target, edit: Edit, settings: WriteSettings): Promise<CoreError | undefined> {
    const { env, ring, startupUntil } = this.#options;
    if (ring.at(target.place) === undefined) return notWritten(target, whyUnassigned(ring, target.place));
    try {
      const why = await this.#forward(target, edit, settings);
      return why === undefined ? undefined : notWritten(target, why);
    } catch (error) {
      const isTransient = error instanceof CoreError && error.retryable && error.outcome === 'not-applied';
      if (isTransient && env.clock.monotonic() < startupUntil) return error;
      throw error;
    }
  }

  /** Returns undefined on success, or the reason why nothing was applied and the write can be retried. */
  async #forward(target: Target, edit: Edit, settings: WriteSettings): Promise<string | undefined> {
    const { env, ring, rpc } = this.#options;
    const placement = ring.at(target.place)!;
    const { length } = placement.owners;
    if (length < settings.copies && !settings.isSloppy && settings.isDefaultQuorum !== true)
      throw notWritten(target, `${settings.copies} of its replicas must have it, and it has only ${length}`);
    const up = byPreference(placement.owners, rpc)
      .filter((owner) => rpc.isUp(owner))
      .sort((a, b) => Number(this.#isStopping(a)) - Number(this.#isStopping(b)));
    const mayStandIn = settings.isSloppy && !needsState(target.kind, edit);
    if (up[0] === rpc.self || (up.length === 0 && mayStandIn)) {
      await this.#coordinate(target, edit, settings);
      return undefined;
    }
    if (up.length === 0)
      throw notWritten(target, `none of its replicas can be reached${this.#options.advice(target.place)}`);
    let last: Extract<PartitionResponse, { kind: 'refused' | 'failed' }> | undefined;
    for (const owner of up) {
      // Check the owner first. Once it has the request, the write cannot go to another one, because it may have been
      // applied.
      const probing = rpc.ascertain(owner);
      if (probing !== undefined) await waitAtMost(env, settings.until - env.clock.monotonic(), probing);
      if (rpc.isSilent(owner)) continue;
      const leftMs = Math.ceil(settings.until - env.clock.monotonic());
      if (leftMs <= 0) break;
      const answer = await rpc.ask(
        owner,
        RequestType.edit,
        target.place,
        asked(target, edit, settings, leftMs),
        leftMs,
      );
      if (answer.kind === 'done') {
        settings.sight?.saw(decodeCrdt(enableWinsFlag, answer.body));
        return undefined;
      }
      if (answer.kind === 'moved') return 'its partition is moving';
      if (answer.kind === 'failed' && answer.outcome !== 'not-applied') throw uncertain(target, answer.why);
      if (answer.kind === 'refused') expectSameType(answer);
      last = answer;
    }
    if (last?.kind === 'refused' && last.reason === 'process-paused') return last.why;
    if (last !== undefined) throw notWritten(target, last.why);
    if (!mayStandIn || env.clock.monotonic() >= settings.until) return 'none of its replicas responds';
    await this.#coordinate(target, edit, settings);
    return undefined;
  }

  /** A stopping owner is asked last, because a write that reaches it just before its exit has an unknown outcome. */
  #isStopping(owner: string): boolean {
    const { ring, rpc } = this.#options;
    const stops = owner === rpc.self ? undefined : ring.statusOf(owner).stops;
    return stops !== undefined && this.#members.isThere(owner, stops);
  }

  async #coordinate<K extends KindName>(
    target: Target<K>,
    edit: Edit,
    settings: WriteSettings,
    wasPaused?: () => boolean,
  ): Promise<void> {
    const { ring, rpc, holdings, changeLog } = this.#options;
    const { place, namespace, kind, key } = target;
    const keys = keysIn(kind, edit);
    if (wasPaused?.() === true) throw notWritten(target, PROCESS_PAUSED);
    const seen = isReplacing(kind, edit) ? await this.#reads.read({ ...target, within: keys }, settings) : undefined;
    if (wasPaused?.() === true) throw notWritten(target, PROCESS_PAUSED);
    // The disk is closed by now, and a write that is only in memory must not be acknowledged.
    if (this.#options.isClosed()) throw stopped();
    const placement = ring.at(place)!;
    const { copies, isSloppy } = settings;
    const up = isSloppy
      ? sloppyReplicas(placement, place, this.#options)
      : placement.writers.filter((to) => rpc.isUp(to));
    const isPossible = isSloppy ? up.length >= copies : placement.isWritten(new Set(up), copies);
    if (!isPossible) {
      const reason =
        up.length < copies
          ? `${up.length} ${up.length === 1 ? 'is' : 'are'} reachable`
          : 'its partition is moving, so that many are needed among both the old and the new replicas';
      throw notWritten(target, `${copies} of its replicas must have it, and ${reason}${this.#options.advice(place)}`);
    }
    const objection = holdings.admitWrite(target);
    if (objection !== undefined) throw new TypeError(objection.why);
    // There is no await from here to the merge, so no two deltas are computed from the same state.
    const holding = holdings.hold(place);
    const space = holding.records.namespace(namespace, kind);
    if (seen !== undefined && holding.records.take(space, key, seen)) holding.version += 1;
    holding.records.takeCorrections();
    const state = holding.records.state(space, key);
    const delta = deltaOf(kind, edit, state, authorOf(kind, holding.writerOf(kind, state), namespace, key));
    const change = { namespace, kind, key, state: encodeState({ kind, state: delta }) };
    if (holding.records.merge(space, key, delta, change.state)) {
      holding.version += 1;
      changeLog.note(place.replicas, change);
    }
    await this.#replicate(target, change, settings);
    settings.sight?.saw(observedStateOf(kind, delta));
  }

  /** Replicates a change to all replicas. Resolves when a write quorum has it. */
  #replicate(target: Target, change: Change, { copies, isSloppy, until }: WriteSettings): Promise<void> {
    const { env, ring, rpc, holdings } = this.#options;
    const { place } = target;
    const writer = new ByteWriter(256);
    writeChanges([change], writer);
    const payload = writer.take();
    const { retries } = this.#reads;
    const bypassMs = BYPASS_MS + transferTimeMs(payload.length);
    const written = holdings.written();
    const has = new Set(written === undefined ? [rpc.self] : []);
    const asked = new Set([rpc.self]);
    const failed = new Set<string>();
    return new Promise((resolve, reject) => {
      let waiting = 0;
      const persist = async (onDisk: Promise<boolean>): Promise<void> => {
        waiting += 1;
        const isOnDisk = await isDurableWithin(env, Math.max(1, until - env.clock.monotonic()), onDisk);
        waiting -= 1;
        (isOnDisk ? has : failed).add(rpc.self);
        evaluate();
      };
      const hasStandIn = (member: string): boolean => {
        const isUp = (other: string): boolean => other !== member && rpc.isUp(other) && !failed.has(other);
        return sloppyReplicas(ring.at(place)!, place, this.#options, isUp).length >= copies;
      };
      const send = async (member: string): Promise<void> => {
        asked.add(member);
        waiting += 1;
        const leftMs = Math.max(1, until - env.clock.monotonic());
        const question = ring.at(place)!.writers.includes(member) ? RequestType.changes : RequestType.lent;
        const mayBypass = isSloppy && retries.hasSpare && hasStandIn(member);
        const bypass = (): void => {
          if (!rpc.isSilent(member)) retries.take();
          failed.add(member);
          evaluate();
        };
        // A late response still counts, because the stand-in may be just as slow.
        const bypassTimer = mayBypass ? after(env, bypassMs, bypass) : undefined;
        const answer = await rpc.ask(member, question, place, payload, leftMs);
        bypassTimer?.[Symbol.dispose]();
        failed.delete(member);
        waiting -= 1;
        if (answer.kind === 'done' && answer.body[0] !== MergeResult.refused) has.add(member);
        else if (answer.kind === 'moved') asked.delete(member);
        else failed.add(member);
        evaluate();
      };
      const evaluate = (): void => {
        const placement = ring.at(place)!;
        const isUp = (member: string): boolean => rpc.isUp(member) && !failed.has(member);
        const to = isSloppy
          ? [...responsiveSloppyReplicas(placement, place, this.#options, copies, isUp), ...placement.next]
          : placement.writers;
        for (const member of to) if (!asked.has(member)) void send(member);
        const isDone = isSloppy ? has.size >= copies : placement.isWritten(has, copies);
        if (isDone) resolve();
        else if (waiting === 0)
          reject(
            uncertain(
              target,
              has.size < copies
                ? `${has.size} of ${copies} ${RETRY_HINTS['too-few-replicas']}`
                : 'its partition is moving, and too few of its replicas have it',
            ),
          );
      };
      if (written !== undefined) void persist(written);
      evaluate();
    });
  }
}

function asked(target: Target, edit: Edit, settings: WriteSettings, leftMs: number): Uint8Array {
  const writer = new ByteWriter(128);
  writeTarget(target, writer);
  writer.text(edit.name);
  writer.text(JSON.stringify(edit.args));
  writer.int(edit.atMs);
  writer.uint(settings.copies);
  writer.uint(settings.answers);
  writer.boolean(settings.isSloppy);
  writer.uint(leftMs);
  if (settings.sight !== undefined) writer.raw(encodeCrdt(enableWinsFlag, settings.sight.wanted));
  return writer.take();
}

/** A failed write. `reason` is its message without the key's name. */
class WriteError extends CoreError {
  readonly reason: string;

  constructor(reason: string, message: string, details: ConstructorParameters<typeof CoreError>[2]) {
    super('unavailable', message, details);
    this.reason = reason;
  }
}

function notWritten(target: Target, why: string): CoreError {
  return new WriteError(why, `${nameOf(target)} was not written: ${why}`, { retryable: true });
}

function uncertain(target: Target, why: string): CoreError {
  const message = `${nameOf(target)} may or may not have been written: ${why}`;
  return new WriteError(why, message, { retryable: true, outcome: 'unknown' });
}
