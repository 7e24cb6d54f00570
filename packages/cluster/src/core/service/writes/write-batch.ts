import { assert } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { CoreError } from '../../../protocol/errors.ts';
import { coreError } from '../../../protocol/messages.ts';
import type { ProposalRefusal } from '../../../raft/types.ts';
import type { CoreProposal } from '../../machine/core-machine.ts';
import type { Reply } from '../../machine/reply.ts';

/** Receives the outcome of a write, exactly once and never synchronously. */
export interface WriteSink {
  /** Receives the state machine's response, which may be an error. */
  written(tag: number, reply: Reply): void;
  /**
   * The write did not reach the state machine, or its outcome is unknown. `leader` is the node to retry on, if known.
   */
  refused(tag: number, error: CoreError, leader: NodeId | undefined): void;
}

/** The callers of one log entry's writes, in command order. */
export class WriteBatch implements CoreProposal {
  readonly #sinks: WriteSink[] = [];
  readonly #tags: number[] = [];
  readonly #settled: (batch: WriteBatch) => void;
  /** The encoded entry, once it has been closed. */
  payload: Uint8Array | undefined;
  #done = false;
  /** Whether the entry was refused or has an unknown outcome. */
  failed = false;
  #replied = 0;

  /** `settled` is called once when the outcome is known, before the last caller is notified. */
  constructor(settled: (batch: WriteBatch) => void) {
    this.#settled = settled;
  }

  get count(): number {
    return this.#sinks.length;
  }

  /** Registers the caller of the next command. `tag` is passed back to it. */
  add(sink: WriteSink, tag: number): void {
    this.#sinks.push(sink);
    this.#tags.push(tag);
  }

  /** Called by the state machine once per command, in order. */
  reply(commandIndex: number, reply: Reply): void {
    assert(commandIndex === this.#replied, 'the commands of an entry must be answered in order, each once');
    this.#replied += 1;
    if (this.#replied === this.#sinks.length) this.#finish();
    this.#sinks[commandIndex]!.written(this.#tags[commandIndex]!, reply);
  }

  /** Fails all commands that have no response yet with the same error. */
  fail(error: CoreError, leader: NodeId | undefined): void {
    this.failed = true;
    this.#finish();
    for (let i = this.#replied; i < this.#sinks.length; i++) this.#sinks[i]!.refused(this.#tags[i]!, error, leader);
  }

  refused({ reason, leader }: ProposalRefusal): void {
    // During a leadership transfer, do not redirect to the old leader. The new one is not known yet.
    const next = reason === 'transferring' ? undefined : leader;
    this.fail(refusal(reason, next), next);
  }

  lost(): void {
    this.fail(coreError('leader-changed', { outcome: 'unknown' }), undefined);
  }

  #finish(): void {
    assert(!this.#done, 'an entry must have one outcome');
    this.#done = true;
    this.#settled(this);
  }
}

function refusal(reason: ProposalRefusal['reason'], leader: NodeId | undefined): CoreError {
  switch (reason) {
    case 'not-leader':
    case 'transferring':
      return coreError(leader === undefined ? 'no-leader' : 'not-leader');
    case 'overloaded':
      return coreError('too-many-requests');
    case 'stopped':
      return coreError('stopped');
  }
}
