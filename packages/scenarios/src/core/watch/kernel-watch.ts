/** Turns the inputs and effects of each Raft kernel into observations. */
import type { RaftKernel } from '@quorate/cluster/raft';
import type { Instant } from '@quorate/patterns/base';
import type { NodeId, RaftEffect } from '@quorate/patterns/consensus/raft';
import type { CoreObservation, SeenNode } from '../observation.ts';
import { textOfEntry } from './entry-text.ts';
import { MessageTracker } from './message-tracker.ts';

export class KernelWatch {
  readonly #nowMs: () => number;
  readonly #observe: (observation: CoreObservation) => void;
  readonly #messages: MessageTracker;
  readonly #names = new Map<NodeId, string>();

  constructor(nowMs: () => number, observe: (observation: CoreObservation) => void) {
    this.#nowMs = nowMs;
    this.#observe = observe;
    this.#messages = new MessageTracker(observe);
  }

  /** Wraps a kernel so that its activity is observed. */
  watch(name: string, id: NodeId, kernel: RaftKernel): RaftKernel {
    this.#names.set(id, name);
    this.#messages.began(name);
    let last: SeenNode | undefined;
    return {
      get deadline() {
        return kernel.deadline;
      },
      get status() {
        return kernel.status;
      },
      step: (input, now, out) => {
        if (input.kind === 'message')
          this.#messages.received(this.#nowMs(), this.#nameOf(input.from), name, input.message);
        const before = out.length;
        kernel.step(input, now, out);
        for (let i = before; i < out.length; i++) this.#effect(name, out[i]!);
        const seen = this.#statusOf(name, kernel, now);
        if (last !== undefined && isSame(last, seen)) return;
        last = seen;
        this.#observe(seen);
      },
    };
  }

  /** Records that the node's process has ended. */
  ended(name: string): void {
    this.#messages.ended(this.#nowMs(), name);
  }

  #nameOf(id: NodeId): string {
    return this.#names.get(id) ?? `member ${id}`;
  }

  #effect(name: string, effect: RaftEffect): void {
    const atMs = this.#nowMs();
    if (effect.kind === 'send') this.#messages.sent(atMs, name, this.#nameOf(effect.to), effect.message);
    if (effect.kind !== 'persist' || effect.entries.length === 0) return;
    const entries = effect.entries.map((entry) => ({
      index: entry.index,
      term: entry.term,
      text: textOfEntry(entry),
    }));
    this.#observe({ kind: 'written', atMs, node: name, entries });
  }

  #statusOf(node: string, kernel: RaftKernel, now: Instant): SeenNode {
    const { role, term, vote, leader, lastIndex, durableIndex, commitIndex } = kernel.status;
    const atMs = this.#nowMs();
    const { deadline } = kernel;
    return {
      kind: 'node',
      atMs,
      node,
      role,
      term,
      vote: vote === undefined ? undefined : this.#nameOf(vote),
      leader: leader === undefined ? undefined : this.#nameOf(leader),
      lastIndex,
      durableIndex,
      commitIndex,
      timerAtMs: deadline === undefined ? undefined : Math.round((atMs + deadline - now) * 10) / 10,
    };
  }
}

function isSame(a: SeenNode, b: SeenNode): boolean {
  return (
    a.role === b.role &&
    a.term === b.term &&
    a.vote === b.vote &&
    a.leader === b.leader &&
    a.lastIndex === b.lastIndex &&
    a.durableIndex === b.durableIndex &&
    a.commitIndex === b.commitIndex &&
    a.timerAtMs === b.timerAtMs
  );
}
