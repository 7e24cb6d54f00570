/**
 * Several modules may declare a cache of the same name. Each has its own local copies, and they share invalidations.
 */
import { Coalescer } from '../../../runtime/async/coalescer.ts';
import type { Context } from '../../../runtime/context.ts';
import { InvalidationLog } from './log.ts';

interface Copies {
  readonly size: number;
  readonly fetching: number;
  keys(): Iterable<string>;
  forget(key: string): unknown;
}

/** One cache's membership in a group. It lasts until the cache is garbage collected. */
export interface Member {
  readonly copies: Copies;
  /** How many of the group's invalidations have been applied to `copies`. */
  applied: number;
}

const PENDING_MAX = 4096;

/**
 * Members are held weakly, because some programs declare their cache in every request. Dereferencing them for each
 * invalidation would keep them alive. So invalidations are queued, each member applies them before it uses its copies,
 * and all members are visited only when the queue is full.
 */
export class InvalidationGroup {
  /** The removals from the backend, by record name. Programs often invalidate one list for each row that they write. */
  readonly removals: Coalescer<void> = new Coalescer();
  readonly log: InvalidationLog;
  readonly members: Set<WeakRef<Member>> = new Set();
  /** The number of invalidations so far. `#pending` holds the last of them. */
  #count = 0;
  #pending: string[] = [];
  /** The number of each pending key's latest invalidation. */
  #latest = new Map<string, number>();
  /** A member that has applied fewer than this discards all its copies. */
  #clearedAt = 0;

  constructor(context: Context<unknown>, name: string) {
    this.log = new InvalidationLog(context, name, this);
  }

  get count(): number {
    return this.#count;
  }

  forget(key: string): void {
    this.#latest.set(key, ++this.#count);
    if (this.#pending.push(key) < PENDING_MAX) return;
    for (const reference of this.members) {
      const member = reference.deref();
      if (member !== undefined) this.applyTo(member);
    }
    [this.#pending, this.#latest] = [[], new Map()];
  }

  forgetAll(): void {
    this.#clearedAt = ++this.#count;
    [this.#pending, this.#latest] = [[], new Map()];
  }

  applyTo(member: Member): void {
    const { copies, applied } = member;
    const missed = this.#count - applied;
    if (missed === 0) return;
    const isCleared = applied < this.#clearedAt;
    const keys = isCleared || copies.size + copies.fetching < missed ? copies.keys() : this.#pending.slice(-missed);
    for (const key of keys) if (isCleared || (this.#latest.get(key) ?? 0) > applied) copies.forget(key);
    member.applied = this.#count;
  }
}

/** The groups of one coordinator, by cache name. */
export class InvalidationGroups {
  readonly #context: Context<unknown>;
  readonly #groups = new Map<string, InvalidationGroup>();
  readonly #collected = new FinalizationRegistry<[string, WeakRef<Member>]>(([name, reference]) => {
    const { members } = this.#groups.get(name)!;
    members.delete(reference);
    if (members.size === 0) this.#groups.delete(name);
  });

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  join(name: string, copies: Copies): { readonly group: InvalidationGroup; readonly member: Member } {
    const group = this.#groups.get(name) ?? new InvalidationGroup(this.#context, name);
    const member = { copies, applied: group.count };
    const reference = new WeakRef(member);
    group.members.add(reference);
    this.#groups.set(name, group);
    this.#collected.register(member, [name, reference]);
    return { group, member };
  }
}
