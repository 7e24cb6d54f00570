/**
 * Finds the messages from a parent or a child that must be ignored, because a failover has lost the sender's journal
 * record that their proof names.
 */

import { workflowCallKey, workflowTraitsOf } from '@quorate/patterns/workflow';
import { packedItemsIn } from '../../storage/format/records.ts';
import type { Entry, Message, Proof } from '../../storage/format/run.ts';

const OUTCOMES: readonly string[] = ['done', 'failed', 'abandoned'];

export class LostSenders {
  /**
   * Set once `check()` has found a message whose proof names a lost journal record. The run ignores that message, so it
   * must read its children's jobs to learn their state.
   */
  needsCheck = false;
  readonly #isLost: (proof: Proof) => Promise<boolean>;
  /** The child calls that have ended. A replay need not check their results again. */
  readonly #ended = new Set<string>();
  readonly #digests = new Set<string>();

  constructor(isLost: (proof: Proof) => Promise<boolean>) {
    this.#isLost = isLost;
  }

  addEntry(entry: Entry): void {
    if ('call' in entry && workflowTraitsOf(entry.call).work === 'child' && OUTCOMES.includes(entry.kind))
      this.#ended.add(workflowCallKey(entry.call));
  }

  /**
   * Checks the proofs of the messages in `records`, a page of the inbox. The checks run concurrently. If a failover has
   * lost the journal record that a proof names, the proof is remembered for `haveSent()`.
   */
  async check(records: readonly string[], journalRead: Promise<unknown> | undefined): Promise<void> {
    const candidates = records.filter((record) => record.includes('"proof"'));
    if (candidates.length === 0) return;
    await journalRead;
    const proofs = candidates
      .flatMap((record) => packedItemsIn<Message>(record))
      .filter((message) => message.kind !== 'result' || !this.#ended.has(workflowCallKey(message.call)))
      .flatMap(({ proof }) => proof ?? []);
    const areLost = await Promise.all(proofs.map(this.#isLost));
    for (const { digest } of proofs.filter((_, index) => areLost[index])) this.#digests.add(digest);
    this.needsCheck ||= areLost.includes(true);
  }

  /** Whether `check()` has found that this message's proof is lost. The run must then ignore the message. */
  haveSent({ proof }: Message): boolean {
    return proof !== undefined && this.#digests.has(proof.digest);
  }
}
