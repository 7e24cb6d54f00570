/**
 * Observes every input and effect of every Raft node and checks the properties in figure 3 of the Raft paper (Ongaro
 * and Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014): election safety, log matching, leader
 * completeness and state machine safety. It also checks that committed entries are durable on a quorum and never
 * truncated.
 */
import type { CreateKernel, RaftKernel } from '@quorate/cluster/raft';
import {
  type Configuration,
  type Entry,
  type NodeId,
  Raft,
  type RaftEffect,
  type RaftRestart,
} from '@quorate/patterns/consensus/raft';
import { sameBytes } from '../same-bytes.ts';
import type { Violations } from '../violations.ts';
import { LogWitness } from './log-witness.ts';

export interface WitnessListener {
  /** Called when an entry is first committed on any node. */
  committed(entry: Entry): void;
  /** Counts that the run reached the named situation, for coverage statistics. */
  mark(name: string): void;
}

interface NodeRecord {
  readonly name: string;
  readonly log: LogWitness;
  configuration: Configuration;
  /** The node's log is known to contain all committed entries up to this index. */
  complete: number;
  /** Number of times that the node has started. */
  starts: number;
  /**
   * The node's progress in recovering from data loss. `repaired` means that it has caught up, but its disk may not
   * record that yet. A number is the ticket (sequence number) of the disk write that records it. The node becomes
   * `whole`, that is, fully recovered, when that write is durable.
   */
  recovery: 'damaged' | 'repaired' | 'whole' | number;
}

export class RaftWitness {
  readonly #violations: Violations;
  readonly #listener: WitnessListener;
  readonly #nodes = new Map<NodeId, NodeRecord>();
  /** The leader of each term. */
  readonly #leaders = new Map<number, string>();
  /** The committed entries in order. Log index 1 is at array index 0. */
  readonly #committed: Entry[] = [];
  /** The term in which each entry was committed, which can be later than the entry's own term. */
  readonly #committedIn: number[] = [];
  #configuration: Configuration | undefined;
  /** Every entry ever written, keyed by index and term, with the term of its predecessor. */
  readonly #written = new Map<string, { readonly entry: Entry; readonly previousTerm: number | undefined }>();

  constructor(violations: Violations, listener: WitnessListener) {
    this.#violations = violations;
    this.#listener = listener;
  }

  get commitIndex(): number {
    return this.#committed.length;
  }

  /** The latest committed configuration. Undefined while the initial one applies. */
  get configuration(): Configuration | undefined {
    return this.#configuration;
  }

  get terms(): number {
    return this.#leaders.size;
  }

  /** True if the named node has ever stored an entry durably. */
  hasStoredEntries(name: string): boolean {
    return this.#logsOf(name).some((log) => log.durableEnd.index > 0);
  }

  /**
   * True if the node is not recovering from data loss, and would not be after a restart. A node that may have lost data
   * is recovering until it has caught up. So is an initial member that has never contacted the others, because it
   * cannot tell that its empty disk is not a replacement.
   */
  isRecovered(name: string): boolean {
    return this.#latest(name)?.recovery === 'whole';
  }

  /** Returns how many times the named node has started and read its disk. */
  startsOf(name: string): number {
    return this.#latest(name)?.starts ?? 0;
  }

  /** True if the durable log of `other` is at least as up to date as that of `name`. */
  holdsAllOf(name: string, other: string): boolean {
    const [log] = this.#logsOf(name);
    const [otherLog] = this.#logsOf(other);
    if (log === undefined || otherLog === undefined) return false;
    const [end, otherEnd] = [log.durableEnd, otherLog.durableEnd];
    return otherEnd.term > end.term || (otherEnd.term === end.term && otherEnd.index >= end.index);
  }

  #latest(name: string): NodeRecord | undefined {
    return [...this.#nodes.values()].findLast((seen) => seen.name === name);
  }

  /** Returns a machine's logs, latest first. It may have hosted several members in succession. */
  #logsOf(name: string): readonly LogWitness[] {
    return [...this.#nodes.values()].flatMap((seen) => (seen.name === name ? [seen.log] : [])).reverse();
  }

  /** Returns a factory of observed Raft kernels for the named node. */
  kernelsOf(name: string): CreateKernel {
    return (options, restart, now) => this.watch(name, options.id, restart, new Raft(options, restart, now));
  }

  /** Wraps a kernel so that its inputs and effects are checked. */
  watch(name: string, id: NodeId, restart: RaftRestart, kernel: RaftKernel): RaftKernel {
    const { configuration } = kernel.status;
    const fresh: NodeRecord = { name, log: new LogWitness(), configuration, complete: 0, starts: 0, recovery: 'whole' };
    const seen = this.#nodes.getOrInsert(id, fresh);
    seen.starts += 1;
    seen.recovery = restart.damaged ? 'damaged' : 'whole';
    seen.configuration = configuration;
    seen.log.restarted(restart);
    seen.complete = 0;
    if (restart.damaged) this.#listener.mark('damaged node started');
    return this.#watched(kernel, seen);
  }

  #watched(kernel: RaftKernel, seen: NodeRecord): RaftKernel {
    return {
      get deadline() {
        return kernel.deadline;
      },
      get status() {
        return kernel.status;
      },
      step: (input, now, out) => {
        const before = out.length;
        if (input.kind === 'persisted') {
          seen.log.persisted(input.ticket);
          if (typeof seen.recovery === 'number' && seen.recovery <= input.ticket) seen.recovery = 'whole';
        }
        kernel.step(input, now, out);
        for (let i = before; i < out.length; i++) this.#effect(out[i]!, seen, kernel.status.term);
      },
    };
  }

  #effect(effect: RaftEffect, seen: NodeRecord, term: number): void {
    switch (effect.kind) {
      case 'persist':
        // The end of the repair is recorded on disk before this write, so it is durable once this write is.
        if (seen.recovery === 'repaired') seen.recovery = effect.ticket;
        this.#writes(effect.ticket, effect.entries, seen, term);
        return;
      case 'commit':
        for (const entry of effect.entries) this.#commits(entry, seen, term);
        return;
      case 'restore':
        seen.log.restored(effect.ticket, effect.mark);
        seen.complete = Math.min(seen.complete, effect.mark.index);
        this.#listener.mark('snapshot installed');
        return;
      case 'role':
        if (effect.role === 'leader') this.#leads(effect.term, seen);
        return;
      case 'configuration':
        seen.configuration = effect.configuration;
        return;
      case 'repaired':
        seen.recovery = 'repaired';
        this.#listener.mark('damaged node repaired');
        return;
      default:
        return;
    }
  }

  #leads(term: number, seen: NodeRecord): void {
    const known = this.#leaders.get(term);
    if (known !== undefined && known !== seen.name) {
      this.#violations.report('election-safety', `${known} and ${seen.name} are both leader in term ${term}`);
    }
    this.#leaders.set(term, seen.name);
    if (this.#leaders.size > 1) this.#listener.mark('leader changed');
    for (let i = seen.complete; i < this.#committed.length; i++) {
      const entry = this.#committed[i]!;
      if (seen.log.has(entry)) {
        if (seen.complete === i) seen.complete = i + 1;
        continue;
      }
      // Leader completeness applies only to terms after the one in which the entry was committed. Delayed votes can
      // still elect a leader of an earlier term.
      if (term <= this.#committedIn[i]!) continue;
      this.#violations.report(
        'leader-completeness',
        `${seen.name} is leader in term ${term} without the committed entry ${show(entry)}`,
      );
      return;
    }
  }

  #writes(ticket: number, entries: readonly Entry[], seen: NodeRecord, term: number): void {
    const first = entries[0];
    if (first !== undefined) this.#truncates(first, entries, seen, term);
    seen.log.wrote(ticket, entries);
    for (const entry of entries) {
      const key = `${entry.index}:${entry.term}`;
      const previousTerm = seen.log.termAt(entry.index - 1);
      const known = this.#written.get(key);
      if (known === undefined) this.#written.set(key, { entry: copyOf(entry), previousTerm });
      else if (!same(known.entry, entry) || differ(known.previousTerm, previousTerm)) {
        this.#violations.report(
          'log-matching',
          `${seen.name} differs from another node at ${show(entry)} or at the preceding entry`,
        );
      }
    }
  }

  #truncates(first: Entry, entries: readonly Entry[], seen: NodeRecord, term: number): void {
    if (first.index > seen.log.lastIndex) return;
    seen.complete = Math.min(seen.complete, first.index - 1);
    this.#listener.mark('entries truncated');
    for (let index = first.index; index <= seen.log.lastIndex; index++) {
      const committed = this.#committed[index - 1];
      if (committed === undefined) return;
      const stays = entries[index - first.index]?.term === committed.term;
      if (stays || seen.log.termAt(index) !== committed.term) continue;
      // Not a violation: the entry was committed in a later term than this node knows, without counting this node's
      // copy.
      if (term < this.#committedIn[index - 1]!) continue;
      this.#violations.report('committed-stays', `${seen.name} truncates the committed entry ${show(committed)}`);
      return;
    }
  }

  #commits(entry: Entry, seen: NodeRecord, term: number): void {
    const known = this.#committed[entry.index - 1];
    if (known !== undefined) {
      if (same(known, entry)) return;
      const what = `${seen.name} commits ${show(entry)} where ${show(known)} had been committed`;
      this.#violations.report('state-machine-safety', what);
      return;
    }
    if (entry.index !== this.#committed.length + 1) {
      const what = `${seen.name} commits ${show(entry)} while only ${this.#committed.length} entries are known to be committed`;
      this.#violations.report('state-machine-safety', what);
      return;
    }
    this.#committed.push(this.#written.get(`${entry.index}:${entry.term}`)?.entry ?? copyOf(entry));
    this.#committedIn.push(term);
    if (entry.kind === 'configuration') this.#configuration = entry.configuration;
    this.#isDurable(entry, seen);
    this.#isSafe(entry, seen);
    this.#listener.committed(entry);
  }

  #isDurable(entry: Entry, seen: NodeRecord): void {
    const { voters, outgoing } = seen.configuration;
    const holds = (id: NodeId): boolean => this.#nodes.get(id)?.log.holds(entry) === true;
    if (isMajority(voters, holds) && isMajority(outgoing, holds)) return;
    const holders = [...this.#nodes.values()].filter(({ log }) => log.holds(entry)).map(({ name }) => name);
    this.#violations.report(
      'durable-on-quorum',
      `${seen.name} commits ${show(entry)}, which is durable only on ${holders.join(', ') || 'no node'}`,
    );
  }

  /** Checks that no node without the entry could still win an election (Raft, section 5.4.2 and figure 8). */
  #isSafe(entry: Entry, seen: NodeRecord): void {
    const { voters, outgoing } = seen.configuration;
    for (const id of [...voters, ...outgoing]) {
      const candidate = this.#nodes.get(id)?.log;
      if (candidate === undefined || candidate.holds(entry)) continue;
      const own = candidate.durableEnd;
      const wouldVote = (other: NodeId): boolean => {
        const end = this.#nodes.get(other)?.log.durableEnd ?? { index: 0, term: 0 };
        return own.term > end.term || (own.term === end.term && own.index >= end.index);
      };
      if (!isMajority(voters, wouldVote) || !isMajority(outgoing, wouldVote)) continue;
      const what = `${seen.name} commits ${show(entry)}, but ${this.#nodes.get(id)?.name}, which lacks it, could still be elected`;
      this.#violations.report('commit-is-safe', what);
      return;
    }
  }
}

/** Compares two terms. Undefined (compacted into a snapshot) matches anything. */
function differ(a: number | undefined, b: number | undefined): boolean {
  return a !== undefined && b !== undefined && a !== b;
}

function isMajority(ids: readonly NodeId[], holds: (id: NodeId) => boolean): boolean {
  return ids.length === 0 || ids.filter(holds).length * 2 > ids.length;
}

/** Copies an entry's data, so that the record is unaffected if the node later modifies its buffer. */
function copyOf(entry: Entry): Entry {
  return entry.kind === 'data' ? { ...entry, data: entry.data.slice() } : entry;
}

function same(a: Entry, b: Entry): boolean {
  if (a === b) return true;
  if (a.kind !== b.kind || a.term !== b.term || a.index !== b.index) return false;
  if (a.kind !== 'data' || b.kind !== 'data' || a.data === b.data) return true;
  return sameBytes(a.data, b.data);
}

function show({ kind, index, term }: Entry): string {
  return `${kind} ${index}, term ${term}`;
}
