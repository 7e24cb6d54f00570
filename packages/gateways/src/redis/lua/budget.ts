import { ErrorReply } from '../resp/reply.ts';
import type { ScriptValue } from './table.ts';

const STEPS_MAX = 20_000;
const BYTES_MAX = 32 * 1024 * 1024;
/** What copying or moving one table entry counts as. */
const ENTRY_BYTES = 128;

/** Bounds the time and memory of one run of a script. It counts work, so the outcome does not depend on the machine. */
export class Budget {
  #steps = 0;
  #bytes = 0;

  /** Counts one statement, expression or loop iteration. */
  step(): void {
    if (++this.#steps > STEPS_MAX) throw new ErrorReply(`ERR the script exceeds ${STEPS_MAX} steps`);
  }

  /** Counts bytes that are created or scanned. */
  spend(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > BYTES_MAX) throw new ErrorReply('ERR the script processes more than 32 MB of strings and tables');
  }

  spendEntries(count: number): void {
    this.spend(Math.max(0, count) * ENTRY_BYTES);
  }

  /** Counts a value that is about to be scanned, and returns it. */
  scan<T extends ScriptValue>(value: T): T {
    if (typeof value === 'string') this.spend(value.length);
    return value;
  }
}
