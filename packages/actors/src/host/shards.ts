/**
 * The shards that the directory assigns to this process.
 *
 *     claiming ──> serving ──> leaving ──> released
 *         └───────────┴───────────┴──> lost ──┘
 *
 * A shard is claimed in the store before any of its rows is read. A leaving shard finishes its calls and commits. A
 * lost one does not, and may have a commit with an unknown outcome, so it is never served again in this generation.
 */

import type { ActorShardFence } from '@quorate/engines';
import { backoff, isOutage, retry } from '@quorate/engines/internal';
import { after } from '@quorate/env/async';
import { reasonOf } from '@quorate/patterns/base';
import type { Directory } from '../directory/directory.ts';
import type { Scope } from '../runtime/scope.ts';

export class OwnedShard implements ActorShardFence {
  readonly shard: number;
  readonly generation: number;
  phase: 'claiming' | 'serving' | 'leaving' | 'lost' | 'released' = 'claiming';
  /** The number of the last confirmed commit. */
  sequence = 0;
  /** The keys of its actors that are in memory. */
  readonly activations: Set<string> = new Set();
  /** Ends a hand-over that takes too long. */
  timer: Disposable | undefined;
  #positions = 0;

  constructor(shard: number, generation: number) {
    this.shard = shard;
    this.generation = generation;
  }

  get isWritable(): boolean {
    return this.phase === 'serving' || this.phase === 'leaving';
  }

  /** Returns a string that sorts after all earlier ones of this shard, in any generation. */
  nextPosition(): string {
    return [this.generation, ++this.#positions].map((part) => part.toString(36).padStart(11, '0')).join('');
  }
}

export interface ShardEvents {
  granted(shard: OwnedShard): void;
  /** Stop the shard's actors, immediately if it is lost, and then call `stopped`. May be repeated after a loss. */
  revoked(shard: OwnedShard): void;
  released(): void;
}

export class Shards {
  /** Set when this process shuts down. Its timeout then limits the hand-over. */
  isShuttingDown = false;
  readonly #scope: Scope;
  readonly #events: ShardEvents;
  readonly #owned = new Map<number, OwnedShard>();
  /** The highest generation of each shard that this process has owned. */
  readonly #highest = new Map<number, number>();

  constructor(scope: Scope, events: ShardEvents) {
    this.#scope = scope;
    this.#events = events;
  }

  get(shard: number): OwnedShard | undefined {
    return this.#owned.get(shard);
  }

  inPhase(phase: OwnedShard['phase']): OwnedShard[] {
    return [...this.#owned.values()].filter((shard) => shard.phase === phase);
  }

  /** Follows the directory. `member` is the id of this process's lease. */
  reconcile(directory: Directory, member: string | undefined): void {
    const claims: OwnedShard[] = [];
    for (const [number, { owner, generation, wanted }] of directory.shards.entries()) {
      const isOwn = owner !== undefined && owner === member;
      let shard = this.#owned.get(number);
      if (shard !== undefined && !(isOwn && shard.generation === generation)) {
        this.lose(shard);
        this.#owned.delete(number);
        shard = undefined;
      }
      if (!isOwn) continue;
      if (shard === undefined) {
        shard = new OwnedShard(number, generation);
        this.#owned.set(number, shard);
        // The directory can go back in time after a failover of the backend.
        if (generation <= (this.#highest.get(number) ?? 0)) shard.phase = 'released';
        else this.#highest.set(number, generation);
        claims.push(shard);
      }
      if (wanted !== member) this.#handOver(shard);
    }
    void this.#claim(claims);
  }

  lose(shard: OwnedShard): void {
    if (shard.phase === 'lost' || shard.phase === 'released') return;
    shard.phase = 'lost';
    this.#events.revoked(shard);
  }

  loseAll(): void {
    for (const shard of this.#owned.values()) this.lose(shard);
  }

  /** The shard has no activations left. */
  stopped({ shard: number, generation }: ActorShardFence): void {
    const shard = this.#owned.get(number);
    if (shard?.generation !== generation) return;
    shard.phase = 'released';
    shard.timer?.[Symbol.dispose]();
    this.#events.released();
  }

  #handOver(shard: OwnedShard): void {
    if (shard.phase === 'claiming') this.lose(shard);
    if (shard.phase !== 'serving') return;
    const { env, settings } = this.#scope;
    shard.phase = 'leaving';
    if (!this.isShuttingDown || settings.limitsShutdown)
      shard.timer = after(env, settings.handOverMs, () => this.lose(shard));
    this.#events.revoked(shard);
  }

  async #claim(shards: readonly OwnedShard[]): Promise<void> {
    const { env, store, settings, request, stopped, warn } = this.#scope;
    const claim = async (attempt: number): Promise<void> => {
      const pending = shards.filter(({ phase }) => phase === 'claiming');
      if (pending.length === 0) return;
      const fences = pending.map(({ shard, generation }) => ({ shard, generation }));
      const results = await request('claiming shards', () => store.claim(settings.group, fences), attempt);
      for (const [index, shard] of pending.entries()) {
        if (!results[index]) this.lose(shard);
        if (shard.phase !== 'claiming') continue;
        shard.phase = 'serving';
        this.#events.granted(shard);
      }
    };
    const retryIf = (error: unknown): boolean => {
      if (!isOutage(error)) warn('QUORATE_ACTORS', 'claim', `cannot claim shards of the actors: ${reasonOf(error)}`);
      return true;
    };
    const delayMs = backoff(env, { baseMs: 20, capMs: 1000 });
    // It rejects only when the scope is stopped.
    await retry(env, claim, { delayMs, retryIf, signals: [stopped] }).catch(() => {});
  }
}
