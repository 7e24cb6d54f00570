/** Quorum reads: they merge the responses of several owners, and update stale owners by read repair. */

import type { Env } from '@quorate/env';
import { doubling, sleep, waitAtMost } from '@quorate/env/async';
import { ByteWriter, Instant } from '@quorate/patterns/base';
import { decodeCrdt } from '@quorate/patterns/crdt';
import { readWriteFacts } from '@quorate/patterns/quorum';
import { mergingVersions, ReadRepair, type ReadRepairInput } from '@quorate/patterns/replication';
import { CoreError } from '../../../protocol/errors.ts';
import { isDurableWithin } from '../../disk/disk-timeout.ts';
import { correctionOf } from '../../expiry/expiring-record.ts';
import { encodeState } from '../../records/entry.ts';
import { type KindName, kinds, type States } from '../../records/kinds.ts';
import { writeChanges } from '../../replication/codec.ts';
import { observedStateOf, SESSION_AHEAD, type SessionGuard } from '../../sessions/observed-state.ts';
import type { ChangeLog } from '../changes/change-log.ts';
import { majority, type Place, type Placement } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import { type Holdings, nameOf, type Target, writeTarget, writeTexts } from '../replicas/holdings.ts';
import { type PartitionResponse, type PartitionRpc, RequestType } from '../rpc/partition-rpc.ts';
import { expectSameType } from '../rpc/refusals.ts';
import { missingTombstones } from './missing-tombstones.ts';
import type { PreviousOwners } from './previous-owners.ts';
import { Retries } from './retries.ts';
import { responsiveSloppyReplicas, sloppyReplicas } from './sloppy-quorum.ts';

/** A hedged request goes to another owner if one has not responded within this time. */
export const HEDGE_MS = 200;
const TIMEOUT_ADVICE =
  ' in time: they are busy or unreachable; for many keys at once or a value of many megabytes, set a longer timeoutMs';
const CONTESTED = 'its previous replicas have not responded';
const WAIT_MS = 10;
const WAIT_MAX_MS = 320;
const retryDelayMs = /* @__PURE__ */ doubling(WAIT_MS, WAIT_MAX_MS);

export interface ReadSettings {
  /** The read quorum (R). */
  readonly answers: number;
  /** The write quorum (W). */
  readonly copies: number;
  readonly isSloppy: boolean;
  readonly until: Instant;
  /** Set if the call has a session. */
  readonly sight?: SessionGuard | undefined;
}

/** Interval at which a waiting read checks whether the node has stopped. */
const STOPPED_MS = 500;

export interface QuorumOptions {
  readonly env: Env;
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
  readonly holdings: Holdings;
  readonly changeLog: ChangeLog;
  /** The end of the startup period. Until then, calls wait for missing nodes instead of failing immediately. */
  readonly startupUntil: Instant;
  /** Returns the remedy to append to an error about an unavailable partition, or an empty string. */
  advice(place: Place): string;
  /** Whether the node has stopped. */
  isClosed(): boolean;
}

export const stopped = (): CoreError => new CoreError('stopped', 'this node was stopped');

type Read<S> =
  | { readonly state: S }
  /** A failed attempt. For `writers`, see `missing-tombstones.ts`. */
  | {
      readonly why: string;
      readonly isPersistent: boolean;
      readonly writers?: readonly string[];
      /** The replicas that responded have an older version than the session has seen. */
      readonly isBehindSession?: true;
    };

export class Reads {
  readonly #options: QuorumOptions;
  readonly #earlier: PreviousOwners;
  /** The retry budget, which writes share. */
  readonly retries: Retries;
  #turn = 0;
  /** The number of read repairs. */
  repairs = 0;

  constructor(options: QuorumOptions, earlier: PreviousOwners) {
    this.#options = options;
    this.#earlier = earlier;
    this.retries = new Retries(options.env);
  }

  /** Rejects with `unavailable` if too few owners respond. */
  async read<K extends KindName>(given: Target<K>, settings: ReadSettings): Promise<States[K]> {
    const { env, ring, startupUntil } = this.#options;
    let asked = settings;
    let target = settings.sight === undefined ? given : { ...given, besides: settings.sight.wanted.context.actors };
    this.retries.begin(env.clock.monotonic());
    for (let attempt = 1; ; attempt++) {
      const waitMs = retryDelayMs(attempt);
      const placement = ring.at(target.place);
      const earlier = ring.previousOwners(target.place);
      let read: Read<States[K]> =
        placement === undefined
          ? { why: whyUnassigned(ring, target.place), isPersistent: false }
          : await (earlier.length === 0
              ? this.#attempt(target, placement, asked)
              : this.#attemptWithPreviousOwners(target, asked));
      const isOutdated = ring.previousOwners(target.place).some((member) => !earlier.includes(member));
      if (isOutdated) read = { why: CONTESTED, isPersistent: false };
      if ('state' in read) return read.state;
      if (this.#options.isClosed()) throw stopped();
      if (read.writers !== undefined && env.clock.monotonic() < settings.until) {
        target = { ...target, besides: [...(target.besides ?? []), ...read.writers] };
        continue;
      }
      // A replica that was not asked may have what the session has seen.
      const widensQuorum = read.isBehindSession === true && asked.answers < this.#reachable(target.place, settings);
      asked = widensQuorum ? { ...settings, answers: asked.answers + 1 } : settings;
      const now = env.clock.monotonic();
      if ((read.isPersistent && now >= startupUntil) || Instant.add(now, waitMs) >= settings.until)
        throw new CoreError(
          'unavailable',
          `${nameOf(target)} cannot be read: ${read.why}${this.#options.advice(target.place)}`,
          { retryable: true },
        );
      // These retries do not use the budget: no request was sent, the replicas have changed, or the cluster is
      // starting.
      const isMoved = isOutdated || (earlier.length > 0 && ring.at(target.place) !== placement);
      const skipsBudget = placement === undefined || isMoved || now < startupUntil;
      await (skipsBudget ? sleep(env, waitMs) : this.retries.pause(waitMs, settings.until));
    }
  }

  /** The number of reachable replicas. */
  #reachable(place: Place, { isSloppy }: ReadSettings): number {
    const { ring, rpc } = this.#options;
    const placement = ring.at(place)!;
    const replicaSet = isSloppy ? sloppyReplicas(placement, place, this.#options) : placement.owners;
    return replicaSet.filter((member) => rpc.isUp(member)).length;
  }

  async #attemptWithPreviousOwners<K extends KindName>(
    target: Target<K>,
    settings: ReadSettings,
  ): Promise<Read<States[K]>> {
    const answers = await this.#earlier.ask(target.place, ...requestOf(target, 0), settings);
    if (answers === undefined) return { why: CONTESTED, isPersistent: false };
    const states = answers.map((bytes) => decodeCrdt(kinds[target.kind].crdt as never, bytes) as States[K]);
    const { env, ring, rpc } = this.#options;
    const placement = ring.at(target.place)!;
    const read = await this.#attempt(target, placement, settings, states);
    if (states.length === 0 || !('state' in read)) return read;
    // Repair the owners now. The previous owners may be unable to reach them, and a later removal covers only what the
    // owners have.
    const timeoutMs = Math.max(1, settings.until - env.clock.monotonic());
    const owners = placement.writers.filter((member) => rpc.isUp(member) && !rpc.isSilent(member));
    const repaired = Promise.all(
      owners.map((member) => this.#repair(member, target, placement, read.state, timeoutMs)),
    );
    await waitAtMost(env, Math.min(timeoutMs, HEDGE_MS), repaired);
    return read;
  }

  /** One attempt. `earlier` holds the states from previous owners, which are merged into the result. */
  #attempt<K extends KindName>(
    target: Target<K>,
    placement: Placement,
    settings: ReadSettings,
    earlier: readonly States[K][] = [],
  ): Promise<Read<States[K]>> {
    const { isSloppy, until, sight } = settings;
    const answers = isSloppy ? settings.answers : placement.quorumOf(settings.answers);
    const { env, rpc } = this.#options;
    const replicaSet = isSloppy
      ? responsiveSloppyReplicas(placement, target.place, this.#options, answers)
      : this.#rotated(placement.owners, target.place, settings);
    const nodes = byPreference(replicaSet, rpc);
    const up = nodes.filter((member) => rpc.isUp(member)).length;
    if (up < answers)
      return Promise.resolve({
        why: `${answers} of its replicas must respond, and ${up} ${up === 1 ? 'is' : 'are'} reachable`,
        isPersistent: true,
      });
    const startedAt = env.clock.monotonic();
    const left = Math.max(1, until - startedAt);
    const end = Instant.add(startedAt, left);
    const contacted: string[] = [];
    const answered: States[K][] = [];
    // `undefined` stands for the previous owners that returned nothing.
    const heard: (States[K] | undefined)[] =
      this.#options.ring.previousOwners(target.place).length > 0 ? [undefined, ...earlier] : [...earlier];
    let phase: 'reading' | 'done' | 'left' = 'reading';
    /** Converts an excerpt of a shared record into a state that any replica can merge. */
    const complete = (state: States[K], all: readonly States[K][] = answered): States[K] =>
      target.within === undefined ? state : (correctionOf(state as never, all as never) as unknown as States[K]);
    const resultOf = (ofOwners: States[K] | undefined): Read<States[K]> => {
      const empty = kinds[target.kind].crdt.empty as States[K];
      const state = earlier.reduce<States[K] | undefined>((a, b) => (a === undefined ? b : merge(a, b)), ofOwners);
      if (sight?.accepts(observedStateOf(target.kind, state ?? empty)) === false)
        return { why: SESSION_AHEAD, isPersistent: false, isBehindSession: true };
      return { state: state === undefined ? empty : complete(state, [...answered, ...earlier]) };
    };
    const { merge } = kinds[target.kind].crdt as unknown as { merge(a: States[K], b: States[K]): States[K] };
    const kernel = new ReadRepair<string, States[K]>({
      nodes,
      read: answers,
      versions: mergingVersions(merge),
      repair: 'blocking',
      timeoutMs: left,
      hedgeMs: HEDGE_MS,
    });
    return new Promise((resolve, reject) => {
      let timer: Disposable | undefined;
      const follow = (answer: Promise<ReadRepairInput<string, States[K]>>): void =>
        void answer.then(step).catch((error) => {
          timer?.[Symbol.dispose]();
          reject(error);
        });
      const checkAt = (at: number): void => {
        const checkMs = isSloppy ? HEDGE_MS : STOPPED_MS;
        timer = env.timers.at(Instant.of(Math.min(at, isSloppy ? at : end, env.clock.monotonic() + checkMs)), due);
      };
      const due = (): void => {
        if (this.#options.isClosed()) return resolve({ why: 'this node was stopped', isPersistent: true });
        const now = env.clock.monotonic();
        if (isSloppy && now < end && this.#hasNewStandIns(target.place, answers, nodes))
          return resolve({ why: 'its replicas do not respond', isPersistent: false });
        if (now < kernel.deadline!) return checkAt(kernel.deadline!);
        // Bypassing a suspected replica adds no load, so it does not use the retry budget.
        const mayHedge = now >= end || contacted.some((member) => rpc.isSilent(member)) || this.retries.take();
        return mayHedge ? step({ kind: 'tick' }) : checkAt(Math.min(end, now + HEDGE_MS));
      };
      const step = (input: ReadRepairInput<string, States[K]>): void => {
        if (phase === 'left') return;
        if (input.kind === 'state' && phase === 'reading') {
          heard.push(input.state);
          const writers = missingTombstones(target, heard);
          if (writers.length > 0) {
            phase = 'left';
            timer?.[Symbol.dispose]();
            return resolve({ why: 'its replicas disagree', isPersistent: false, writers });
          }
        }
        if (input.kind === 'state' && input.state !== undefined) answered.push(input.state);
        const out: Parameters<typeof kernel.step>[2] = [];
        kernel.step(input, input.kind === 'start' ? startedAt : env.clock.monotonic(), out);
        for (const effect of out)
          switch (effect.kind) {
            case 'read':
              contacted.push(effect.to);
              follow(this.#ask(effect.to, target, isSloppy ? 0 : settings.answers, left));
              break;
            case 'repair':
              this.repairs += 1;
              follow(this.#repair(effect.to, target, placement, complete(effect.state), left));
              break;
            case 'done':
              phase = 'done';
              resolve(resultOf(effect.state));
              break;
            case 'failed':
              resolve({
                why: `${effect.answers} of ${answers} processes have answered${effect.why === 'timed-out' ? TIMEOUT_ADVICE : ''}`,
                isPersistent: false,
              });
          }
        timer?.[Symbol.dispose]();
        const { deadline } = kernel;
        if (deadline !== undefined) checkAt(deadline);
      };
      step({ kind: 'start' });
    });
  }

  /** Whether there are stand-ins now that there were not when the read began. */
  #hasNewStandIns(place: Place, answers: number, before: readonly string[]): boolean {
    const reachable = responsiveSloppyReplicas(this.#options.ring.at(place)!, place, this.#options, answers);
    return reachable.some((member) => !before.includes(member));
  }

  /**
   * Rotates the owners to spread the load. If the quorums do not overlap, the order is fixed instead, because a write
   * would otherwise appear and disappear between reads.
   */
  #rotated(owners: readonly string[], { replicas }: Place, { answers, copies }: ReadSettings): readonly string[] {
    if (!readWriteFacts(replicas, Math.min(answers, replicas), copies).readsSeeWrites) return owners;
    // The local replica is always read.
    const others = owners.filter((owner) => owner !== this.#options.rpc.self);
    this.#turn = (this.#turn + 1) % Math.max(1, others.length);
    const turned = [...others.slice(this.#turn), ...others.slice(0, this.#turn)];
    return others.length === owners.length ? turned : [this.#options.rpc.self, ...turned];
  }

  async #ask<K extends KindName>(
    from: string,
    target: Target<K>,
    answers: number,
    timeoutMs: number,
  ): Promise<ReadRepairInput<string, States[K]>> {
    const { rpc, holdings } = this.#options;
    let answer: Uint8Array | PartitionResponse;
    if (from === rpc.self) answer = holdings.state(target, answers);
    else {
      const [asked, body] = requestOf(target, answers);
      answer = await rpc.ask(from, asked, target.place, body, timeoutMs);
    }
    const bytes = bodyOf(answer);
    if (bytes === undefined) return { kind: 'error', from };
    const state = bytes.length === 0 ? undefined : (decodeCrdt(kinds[target.kind].crdt as never, bytes) as States[K]);
    return { kind: 'state', from, state };
  }

  async #repair<K extends KindName>(
    member: string,
    { place, namespace, kind, key }: Target<K>,
    placement: Placement,
    state: States[K],
    timeoutMs: number,
  ): Promise<ReadRepairInput<string, States[K]>> {
    const { rpc, holdings } = this.#options;
    const changes = [{ namespace, kind, key, state: encodeState({ kind, state }) }];
    if (member === rpc.self) {
      holdings.take(holdings.hold(place), changes);
      const written = holdings.written();
      if (written && !(await isDurableWithin(this.#options.env, timeoutMs, written)))
        return { kind: 'error', from: member };
    } else {
      const writer = new ByteWriter(256);
      writeChanges(changes, writer);
      const asked = placement.writers.includes(member) ? RequestType.changes : RequestType.lent;
      const answer = await rpc.ask(member, asked, place, writer.take(), timeoutMs);
      if (answer.kind !== 'done') return { kind: 'error', from: member };
    }
    return { kind: 'repaired', from: member };
  }
}

function requestOf(target: Target, answers: number): [asked: number, body: Uint8Array] {
  const writer = new ByteWriter(64);
  writer.uint(answers);
  writeTarget(target, writer);
  const texts = target.within ?? target.besides;
  if (texts !== undefined) writeTexts(texts, writer);
  return [target.within === undefined ? RequestType.state : RequestType.excerpt, writer.take()];
}

/**
 * Returns the body of a local or remote response, or undefined if it failed. Throws `TypeError` if the store has
 * another type there.
 */
export function bodyOf(answer: Uint8Array | PartitionResponse): Uint8Array | undefined {
  if (answer instanceof Uint8Array) return answer;
  if (answer.kind === 'refused') expectSameType(answer);
  return answer.kind === 'done' ? answer.body : undefined;
}

/** Explains why a partition has no owners. */
export function whyUnassigned({ storageNodes }: Ring, { replicas }: Place): string {
  const takes = `with replicas: ${replicas} it takes ${majority(replicas)} processes that have called store(…), of which there are ${storageNodes.length}`;
  return `its replicas are not assigned yet${storageNodes.length < majority(replicas) ? `: ${takes}` : ''}`;
}

/** Sorts nodes by preference: this node, responsive nodes, suspected nodes, unreachable nodes. */
export function byPreference(members: readonly string[], rpc: PartitionRpc): string[] {
  const distance = (member: string): number => {
    if (member === rpc.self) return 0;
    if (!rpc.isUp(member)) return 3;
    return rpc.isSilent(member) ? 2 : 1;
  };
  return [...members].sort((a, b) => distance(a) - distance(b));
}
