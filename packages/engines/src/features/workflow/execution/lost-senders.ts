/** Finds the messages of a parent or a child whose sender has lost the records that led to them. */
import { workflowCallKey, workflowTraitsOf } from '@quorate/patterns/workflow';
import type { Entry, Message, Proof } from '../storage/format.ts';

const OUTCOMES: readonly string[] = ['done', 'failed', 'abandoned'];

export class LostSenders {
  /** Set when a message has been found whose sender's record is lost. The run must then check its children. */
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

  /** Checks the messages in a page of the inbox together. */
  async check(records: readonly string[], journalRead: Promise<unknown> | undefined): Promise<void> {
    const candidates = records.filter((record) => record.includes('"proof"'));
    if (candidates.length === 0) return;
    await journalRead;
    const proofs = candidates
      .flatMap((record) => JSON.parse(record) as Message[])
      .filter((message) => message.kind !== 'result' || !this.#ended.has(workflowCallKey(message.call)))
      .flatMap(({ proof }) => proof ?? []);
    const areLost = await Promise.all(proofs.map(this.#isLost));
    for (const { digest } of proofs.filter((_, index) => areLost[index])) this.#digests.add(digest);
    this.needsCheck ||= areLost.includes(true);
  }

  /** Whether a message that has been checked must be ignored. */
  haveSent({ proof }: Message): boolean {
    return proof !== undefined && this.#digests.has(proof.digest);
  }
}
