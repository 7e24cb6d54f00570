/**
 * A quorum read that repairs the stale replicas it finds. DeCandia et al., "Dynamo", SOSP 2007, section 5; Cassandra's
 * digest reads and blocking read repair (CASSANDRA-10726).
 *
 *            start            R states are known             enough replicas have the result
 *     idle --------> reading --------------------> repairing --------------------------------> done
 *                       |         \---(asynchronous, or all agree)---------------------------> done, and then repairs
 *                       +--(too few replicas, or timeout)--> failed
 *
 * - `blocking` returns only once R replicas have the result. If R is a majority, a later read never sees an older
 *   value, even after a partially failed write.
 * - `asynchronous` returns immediately. A later read may see an older value until the repairs arrive.
 * - `none` never repairs. Use it if multi-key writes must stay atomic, because a repair copies only one key.
 *
 * With digests, one replica returns its state and the others return a hash. A replica whose hash differs is asked for
 * its state too. A repair must be merged at the replica, never overwrite it, because a newer write may have arrived.
 * Replicas that respond late are repaired as well.
 *
 * The class does no I/O. O(nodes²) per step in the worst case, so it is meant for small replica sets.
 */
import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import type { Versions } from './versions.ts';

export interface ReadRepairOptions<Node, S> {
  /** The replicas of the key, nearest first, all distinct. */
  readonly nodes: readonly Node[];
  /** R: the number of responses that a read needs. */
  readonly read: number;
  /**
   * How many replicas to query initially, at least R. The extra ones are repaired too. If only one is queried, nothing
   * is compared or repaired. Default R.
   */
  readonly ask?: number;
  readonly versions: Versions<S>;
  readonly repair: 'blocking' | 'asynchronous' | 'none';
  /** Hashes a state as the replicas do. Different states must have different digests. Default: no digest reads. */
  readonly digestOf?: (state: S | undefined) => string;
  readonly timeoutMs: number;
  /** Query another replica if the last one has not responded within this time. Default: only after an error. */
  readonly hedgeMs?: number;
  /**
   * Whether to write this state to a replica that has nothing. Return false for a tombstone that is eligible for
   * collection, or replicas would restore it to each other forever. Default: always true.
   */
  readonly restores?: (state: S) => boolean;
}

export type ReadRepairInput<Node, S> =
  | { readonly kind: 'start' }
  /** `state` is undefined if the replica has no value. */
  | { readonly kind: 'state'; readonly from: Node; readonly state: S | undefined }
  | { readonly kind: 'digest'; readonly from: Node; readonly digest: string }
  | { readonly kind: 'error'; readonly from: Node }
  | { readonly kind: 'repaired'; readonly from: Node }
  | { readonly kind: 'tick' };

export type ReadRepairEffect<Node, S> =
  | { readonly kind: 'read'; readonly to: Node; readonly want: 'state' | 'digest' }
  /** Merge `state` into the replica's own, then report `repaired` or `error`. */
  | { readonly kind: 'repair'; readonly to: Node; readonly state: S }
  /** The result. `state` is undefined if no queried replica has a value. `stale` lists those that were behind. */
  | { readonly kind: 'done'; readonly state: S | undefined; readonly stale: readonly Node[] }
  /**
   * These replicas have equal versions but different digests, for example after a lost disk, a restored backup or a
   * reused dot. Merging cannot repair this; compare their data.
   */
  | { readonly kind: 'corrupt'; readonly nodes: readonly Node[] }
  | { readonly kind: 'failed'; readonly why: 'too-few' | 'timed-out'; readonly answers: number };

type Phase<S> =
  | { readonly kind: 'idle' | 'failed' }
  | { readonly kind: 'reading' }
  | { readonly kind: 'repairing' | 'done'; readonly merged: S | undefined };

/** One quorum read that repairs the stale replicas it finds. */
export class ReadRepair<Node, S> {
  readonly #options: ReadRepairOptions<Node, S>;
  readonly #states = new Map<Node, S | undefined>();
  readonly #digests = new Map<Node, string>();
  readonly #asked = new Map<Node, 'state' | 'digest'>();
  readonly #failed = new Set<Node>();
  /** The replicas known to have the merged state. */
  readonly #has = new Set<Node>();
  readonly #repairing = new Set<Node>();
  #stale: readonly Node[] = [];
  #phase: Phase<S> = { kind: 'idle' };
  #since: Instant = Instant.of(0);
  #askedAt: Instant = Instant.of(0);

  /** Throws `RangeError` unless 1 ≤ read ≤ ask ≤ nodes. */
  constructor(options: ReadRepairOptions<Node, S>) {
    const { nodes, read, ask = read, timeoutMs } = options;
    if (new Set(nodes).size !== nodes.length) throw new RangeError('nodes must be distinct');
    if (!(read >= 1 && read <= ask && ask <= nodes.length))
      throw new RangeError(
        `read and ask must satisfy 1 <= read <= ask <= ${nodes.length} (the number of nodes), got ${read} and ${ask}`,
      );
    if (!(timeoutMs > 0)) throw new RangeError(`timeoutMs must be positive, not ${timeoutMs}`);
    if (!((options.hedgeMs ?? 0) >= 0)) throw new RangeError(`hedgeMs must not be negative, but is ${options.hedgeMs}`);
    this.#options = options;
  }

  get deadline(): Instant | undefined {
    if (this.#phase.kind !== 'reading' && this.#phase.kind !== 'repairing') return undefined;
    const { timeoutMs, hedgeMs } = this.#options;
    const end = this.#since + timeoutMs;
    const canHedge = hedgeMs !== undefined && this.#spare.length > 0;
    return Instant.of(canHedge ? Math.min(end, this.#askedAt + hedgeMs) : end);
  }

  step(input: ReadRepairInput<Node, S>, now: Instant, out: ReadRepairEffect<Node, S>[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'start':
        return this.#start(now, out);
      case 'state':
        return this.#answer(input.from, now, out, () => this.#states.set(input.from, input.state));
      case 'digest':
        return this.#answer(input.from, now, out, () => this.#digests.set(input.from, input.digest));
      case 'error':
        return this.#error(input.from, now, out);
      case 'repaired':
        if (this.#repairing.delete(input.from)) this.#has.add(input.from);
        return this.#finish(out);
      case 'tick':
        return this.#tick(now, out);
    }
  }

  /** The replicas not yet queried or, in the repair phase, not yet written to. */
  get #spare(): Node[] {
    const isUsed = (node: Node): boolean =>
      this.#phase.kind === 'repairing' ? this.#has.has(node) || this.#repairing.has(node) : this.#asked.has(node);
    return this.#options.nodes.filter((node) => !isUsed(node) && !this.#failed.has(node));
  }

  #start(now: Instant, out: ReadRepairEffect<Node, S>[]): void {
    assert(this.#phase.kind === 'idle', 'a read can be started only once');
    this.#phase = { kind: 'reading' };
    this.#since = now;
    const { nodes, read, ask = read, digestOf } = this.#options;
    for (const [at, node] of nodes.slice(0, ask).entries())
      this.#ask(node, at === 0 || digestOf === undefined ? 'state' : 'digest', now, out);
  }

  #ask(to: Node, want: 'state' | 'digest', now: Instant, out: ReadRepairEffect<Node, S>[]): void {
    this.#asked.set(to, want);
    this.#askedAt = now;
    out.push({ kind: 'read', to, want });
  }

  #answer(from: Node, now: Instant, out: ReadRepairEffect<Node, S>[], note: () => void): void {
    // Ignore duplicate responses, but accept a full state that follows a digest.
    if (!this.#asked.has(from) || this.#states.has(from) || this.#failed.has(from)) return;
    note();
    if (this.#phase.kind === 'reading') this.#review(now, out);
    else if (this.#phase.kind === 'done' || this.#phase.kind === 'repairing') this.#late(from, this.#phase.merged, out);
  }

  #error(from: Node, now: Instant, out: ReadRepairEffect<Node, S>[]): void {
    if (this.#has.has(from) || (this.#states.has(from) && !this.#repairing.has(from))) return;
    this.#failed.add(from);
    this.#digests.delete(from);
    this.#repairing.delete(from);
    if (this.#phase.kind === 'reading') this.#review(now, out);
    else if (this.#phase.kind === 'repairing') this.#repairNext(now, out);
  }

  #tick(now: Instant, out: ReadRepairEffect<Node, S>[]): void {
    if (this.#phase.kind !== 'reading' && this.#phase.kind !== 'repairing') return;
    const { timeoutMs, hedgeMs } = this.#options;
    if (now >= this.#since + timeoutMs) return this.#fail('timed-out', out);
    if (hedgeMs === undefined || now < this.#askedAt + hedgeMs) return;
    if (this.#phase.kind === 'repairing') return this.#repairNext(now, out);
    const [next] = this.#spare;
    if (next !== undefined) this.#ask(next, 'state', now, out);
  }

  /** Concludes the read phase if there are enough responses. Otherwise queries more replicas, or fails. */
  #review(now: Instant, out: ReadRepairEffect<Node, S>[]): void {
    const { read } = this.#options;
    this.#matchDigests(now, out);
    if (this.#states.size >= read) return this.#conclude(out);
    let possible = this.#options.nodes.filter((node) => this.#asked.has(node) && !this.#failed.has(node)).length;
    for (const next of this.#spare) {
      if (possible >= read) break;
      this.#ask(next, 'state', now, out);
      possible += 1;
    }
    if (possible < read) return this.#fail('too-few', out);
    // If the replica that was asked for its full state failed, ask one that has only sent a digest.
    const isAwaited = [...this.#asked].some(([node, want]) => want === 'state' && !this.#failed.has(node));
    const [first] = this.#digests.keys();
    if (!isAwaited && first !== undefined) this.#ask(first, 'state', now, out);
  }

  /** Treats a digest that matches a known state as that state. For any other digest, requests the full state. */
  #matchDigests(now: Instant, out: ReadRepairEffect<Node, S>[]): void {
    const { digestOf } = this.#options;
    if (digestOf === undefined || this.#states.size === 0) return;
    const known = new Map([...this.#states.values()].map((state) => [digestOf(state), state]));
    for (const [node, digest] of this.#digests) {
      if (this.#states.has(node)) continue;
      if (known.has(digest)) this.#states.set(node, known.get(digest));
      else if (this.#asked.get(node) === 'digest') this.#ask(node, 'state', now, out);
    }
  }

  #conclude(out: ReadRepairEffect<Node, S>[]): void {
    const { versions, repair, read } = this.#options;
    let merged: S | undefined;
    for (const state of this.#states.values())
      if (state !== undefined) merged = merged === undefined ? state : versions.merge(merged, state);
    this.#reportCorrupt(out);
    const nodes = this.#options.nodes.filter((node) => this.#states.has(node));
    this.#stale = nodes.filter((node) => this.#isBehind(this.#states.get(node), merged));
    for (const node of nodes) if (!this.#stale.includes(node)) this.#has.add(node);
    if (repair !== 'blocking' || this.#has.size >= read) {
      this.#end(merged, out);
      for (const node of this.#stale) this.#repair(node, merged, out);
      return;
    }
    this.#phase = { kind: 'repairing', merged };
    for (const node of this.#stale) this.#repair(node, merged, out);
    this.#finish(out);
  }

  #isBehind(state: S | undefined, merged: S | undefined): boolean {
    if (merged === undefined) return false;
    return state === undefined || this.#options.versions.compare(state, merged) !== 'equal';
  }

  #repair(to: Node, merged: S | undefined, out: ReadRepairEffect<Node, S>[]): void {
    const { repair, restores } = this.#options;
    if (repair === 'none' || merged === undefined) return;
    // A state that need not be restored counts as already present.
    if (this.#states.get(to) === undefined && restores?.(merged) === false) return void this.#has.add(to);
    this.#repairing.add(to);
    out.push({ kind: 'repair', to, state: merged });
  }

  /** Writes the state to another replica, whatever it holds, after a repair has failed or is slow. */
  #repairNext(now: Instant, out: ReadRepairEffect<Node, S>[]): void {
    if (this.#phase.kind !== 'repairing') return;
    const [next] = this.#spare;
    if (next !== undefined) {
      this.#askedAt = now;
      this.#repair(next, this.#phase.merged, out);
    } else if (this.#has.size + this.#repairing.size < this.#options.read) return this.#fail('too-few', out);
    this.#finish(out);
  }

  #finish(out: ReadRepairEffect<Node, S>[]): void {
    if (this.#phase.kind === 'repairing' && this.#has.size >= this.#options.read) this.#end(this.#phase.merged, out);
  }

  #end(merged: S | undefined, out: ReadRepairEffect<Node, S>[]): void {
    this.#phase = { kind: 'done', merged };
    out.push({ kind: 'done', state: merged, stale: this.#stale });
  }

  #late(from: Node, merged: S | undefined, out: ReadRepairEffect<Node, S>[]): void {
    const { digestOf } = this.#options;
    if (this.#has.has(from) || this.#repairing.has(from)) return;
    const digest = this.#digests.get(from);
    const isSame = this.#states.has(from)
      ? !this.#isBehind(this.#states.get(from), merged)
      : digest !== undefined && digest === digestOf?.(merged);
    if (isSame) this.#has.add(from);
    else this.#repair(from, merged, out);
    this.#finish(out);
  }

  #reportCorrupt(out: ReadRepairEffect<Node, S>[]): void {
    const { digestOf, versions } = this.#options;
    if (digestOf === undefined) return;
    const known = [...this.#states];
    const differs = (a: S | undefined, b: S | undefined): boolean =>
      a !== undefined && b !== undefined && versions.compare(a, b) === 'equal' && digestOf(a) !== digestOf(b);
    const nodes = known.filter(([, a]) => known.some(([, b]) => differs(a, b))).map(([node]) => node);
    if (nodes.length > 0) out.push({ kind: 'corrupt', nodes });
  }

  #fail(why: 'too-few' | 'timed-out', out: ReadRepairEffect<Node, S>[]): void {
    this.#phase = { kind: 'failed' };
    out.push({ kind: 'failed', why, answers: this.#states.size });
  }
}
