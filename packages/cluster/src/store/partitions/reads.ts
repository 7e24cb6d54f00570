/** Reads that hear several owners of a key, put together what they have, and mend those who are behind. */
import type { Env } from '@quorate/env';
import { ByteWriter, Instant } from '@quorate/patterns/base';
import { decodeCrdt } from '@quorate/patterns/crdt';
import { Rendezvous } from '@quorate/patterns/partitioning';
import { sloppyQuorum } from '@quorate/patterns/quorum';
import { mergingVersions, ReadRepair, type ReadRepairInput } from '@quorate/patterns/replication';
import { CoreError } from '../../protocol/errors.ts';
import { writeChanges } from '../codec.ts';
import { stateOf } from '../entry.ts';
import { correctionOf } from '../expiring-record.ts';
import { type KindName, kinds, type States } from '../kinds.ts';
import { BEHIND, type Sight, seenOf } from '../seen.ts';
import { pause } from '../within.ts';
import { type Holdings, nameOf, type Target, writeTarget, writeTexts } from './holdings.ts';
import { Asked, type Line } from './line.ts';
import type { News } from './news.ts';
import { majority, type Place, type Placement } from './placement.ts';
import type { Ring } from './ring.ts';

/** Another owner is asked when one has not answered for so long. */
const HEDGE_MS = 200;
const WAIT_MS = 10;
const WAIT_MAX_MS = 320;

export interface ReadSettings {
  /** So many owners must answer. */
  readonly answers: number;
  readonly isSloppy: boolean;
  readonly until: Instant;
  /** Of a call that has a session. */
  readonly sight?: Sight | undefined;
}

export interface QuorumOptions {
  readonly env: Env;
  readonly ring: Ring;
  readonly line: Line;
  readonly holdings: Holdings;
  readonly news: News;
  /** Until then others may be on their way to this process, which has just started: whoever is missing is waited for. */
  readonly gatheringUntil: Instant;
}

type Read<S> = { readonly state: S } | { readonly why: string; readonly isLasting: boolean };

export class Reads {
  readonly #options: QuorumOptions;
  #turn = 0;
  /** Copies that were found behind, and mended. */
  repairs = 0;

  constructor(options: QuorumOptions) {
    this.#options = options;
  }

  /** Rejects with `CoreError`, `unavailable`, when too few owners answer. */
  async read<K extends KindName>(target: Target<K>, settings: ReadSettings): Promise<States[K]> {
    const { env, ring, gatheringUntil } = this.#options;
    let asked = settings;
    for (let waitMs = WAIT_MS; ; waitMs = Math.min(waitMs * 2, WAIT_MAX_MS)) {
      const placement = ring.at(target.place);
      const read: Read<States[K]> =
        placement === undefined
          ? { why: unplaced(ring, target.place), isLasting: false }
          : await this.#once(target, placement, asked);
      if ('state' in read) return read.state;
      // What the session has seen is with one that was not asked.
      const isMore = read.why === BEHIND && asked.answers < this.#there(target.place, settings);
      asked = isMore ? { ...settings, answers: asked.answers + 1 } : settings;
      const now = env.clock.monotonic();
      if ((read.isLasting && now >= gatheringUntil) || Instant.add(now, waitMs) >= settings.until)
        throw new CoreError('unavailable', `${nameOf(target)} cannot be read: ${read.why}`, { retryable: true });
      await pause(env, waitMs);
    }
  }

  /** How many can be asked. */
  #there(place: Place, { isSloppy }: ReadSettings): number {
    const { ring, line } = this.#options;
    const placement = ring.at(place)!;
    const keeping = isSloppy ? standingIn(placement, place, this.#options) : placement.owners;
    return keeping.filter((member) => line.isUp(member)).length;
  }

  #once<K extends KindName>(
    target: Target<K>,
    placement: Placement,
    { answers, isSloppy, until, sight }: ReadSettings,
  ): Promise<Read<States[K]>> {
    const { env, line } = this.#options;
    const keeping = isSloppy
      ? standingIn(placement, target.place, this.#options)
      : this.#inTurn(placement.owners, target.place, answers);
    const nodes = byNearness(keeping, line);
    const up = nodes.filter((member) => line.isUp(member)).length;
    if (up < answers)
      return Promise.resolve({
        why: `${answers} processes must answer, and ${up} of those that keep it are there`,
        isLasting: true,
      });
    const left = Math.max(1, until - env.clock.monotonic());
    const answered: States[K][] = [];
    /** As any of those who keep it can take it. */
    const complete = (state: States[K]): States[K] =>
      target.within === undefined ? state : (correctionOf(state as never, answered as never) as unknown as States[K]);
    const resultOf = (state: States[K] | undefined): Read<States[K]> => {
      const empty = kinds[target.kind].crdt.empty as States[K];
      if (sight?.accepts(seenOf(target.kind, state ?? empty)) === false) return { why: BEHIND, isLasting: false };
      return { state: state === undefined ? empty : complete(state) };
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
    return new Promise((resolve) => {
      let timer: Disposable | undefined;
      const step = (input: ReadRepairInput<string, States[K]>): void => {
        if (input.kind === 'state' && input.state !== undefined) answered.push(input.state);
        const out: Parameters<typeof kernel.step>[2] = [];
        kernel.step(input, env.clock.monotonic(), out);
        for (const effect of out)
          switch (effect.kind) {
            case 'read':
              void this.#ask(effect.to, target, isSloppy ? 0 : answers, left).then(step);
              break;
            case 'repair':
              this.repairs += 1;
              void this.#mend(effect.to, target, placement, complete(effect.state), left).then(step);
              break;
            case 'done':
              resolve(resultOf(effect.state));
              break;
            case 'failed':
              resolve({ why: `${effect.answers} of ${answers} processes have answered`, isLasting: false });
          }
        timer?.[Symbol.dispose]();
        const { deadline } = kernel;
        timer = deadline === undefined ? undefined : env.timers.at(deadline, () => step({ kind: 'tick' }));
      };
      step({ kind: 'start' });
    });
  }

  /** Others first each time, so that not the same ones answer for all. But where so few are heard that a write may be missed, always the same: else it would come and go. */
  #inTurn(owners: readonly string[], { replicas }: Place, answers: number): readonly string[] {
    if (answers + majority(replicas) <= replicas) return owners;
    // This process answers itself in any case.
    const others = owners.filter((owner) => owner !== this.#options.line.self);
    this.#turn = (this.#turn + 1) % Math.max(1, others.length);
    const turned = [...others.slice(this.#turn), ...others.slice(0, this.#turn)];
    return others.length === owners.length ? turned : [this.#options.line.self, ...turned];
  }

  async #ask<K extends KindName>(
    from: string,
    target: Target<K>,
    answers: number,
    timeoutMs: number,
  ): Promise<ReadRepairInput<string, States[K]>> {
    const { line, holdings } = this.#options;
    let bytes: Uint8Array | undefined;
    if (from === line.self) bytes = holdings.state(target, answers);
    else {
      const writer = new ByteWriter(64);
      writer.uint(answers);
      writeTarget(target, writer);
      if (target.within !== undefined) writeTexts(target.within, writer);
      const question = target.within === undefined ? Asked.state : Asked.excerpt;
      const answer = await line.ask(from, question, target.place, writer.take(), timeoutMs);
      if (answer.kind === 'done') bytes = answer.body;
    }
    if (bytes === undefined) return { kind: 'error', from };
    const state = bytes.length === 0 ? undefined : (decodeCrdt(kinds[target.kind].crdt as never, bytes) as States[K]);
    return { kind: 'state', from, state };
  }

  async #mend<K extends KindName>(
    member: string,
    { place, namespace, kind, key }: Target<K>,
    placement: Placement,
    state: States[K],
    timeoutMs: number,
  ): Promise<ReadRepairInput<string, States[K]>> {
    const { line, holdings } = this.#options;
    const changes = [{ namespace, kind, key, state: stateOf({ kind, state }) }];
    if (member === line.self) {
      holdings.take(holdings.hold(place), changes);
      if ((await holdings.written()) === false) return { kind: 'error', from: member };
    } else {
      const writer = new ByteWriter(256);
      writeChanges(changes, writer);
      const asked = placement.writers.includes(member) ? Asked.changes : Asked.lent;
      const answer = await line.ask(member, asked, place, writer.take(), timeoutMs);
      if (answer.kind !== 'done') return { kind: 'error', from: member };
    }
    return { kind: 'repaired', from: member };
  }
}

/** As many as there are owners: those who are there, and whoever takes the part of the others. */
export function standingIn(
  { owners }: Placement,
  { partition }: Place,
  { ring, line }: Pick<QuorumOptions, 'ring' | 'line'>,
  isUp: (member: string) => boolean = (member) => line.isUp(member),
): string[] {
  if (owners.every(isUp)) return [...owners];
  const others = ring.keepers.flatMap(({ name, ...about }) =>
    owners.includes(name) || !isUp(name) ? [] : [{ id: name, ...about }],
  );
  // For each partition others, and the same ones whoever else comes or goes.
  const ranked = others.length === 0 ? [] : Rendezvous.of(others).preferenceList(String(partition), owners.length);
  return sloppyQuorum([...owners, ...ranked], owners.length, isUp).targets.map(({ node }) => node);
}

/** Why nobody keeps a partition. */
export function unplaced({ keepers }: Ring, { replicas }: Place): string {
  const takes = `with replicas: ${replicas} it takes ${majority(replicas)} processes that have called store(…), of which there are ${keepers.length}`;
  return `it is not known yet who keeps it${keepers.length < majority(replicas) ? `: ${takes}` : ''}`;
}

/** This process first, and those who cannot be reached last. */
export function byNearness(members: readonly string[], line: Line): string[] {
  const distance = (member: string): number => (member === line.self ? 0 : line.isUp(member) ? 1 : 2);
  return [...members].sort((a, b) => distance(a) - distance(b));
}
