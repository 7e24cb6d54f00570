/** Finds the signals that a run was sent and has not received. */
import type { Context } from '../../../../runtime/context.ts';
import { shown } from '../../../../runtime/errors/engine-error.ts';
import { type Entry, type Message, messageKey } from './run.ts';

const NAMES_SHOWN = 5;

/**
 * Tracks which signals in a run's inbox the run has not received, according to its journal. Call `addEntry` in the
 * order of the journal, and `addMessage` in the order of the inbox. Calls of the two methods may be interleaved.
 */
export class UnreadSignals {
  #position = 0;
  readonly #keys = new Set<string>();
  /** The names of all signals, by position in the inbox. */
  readonly #names = new Map<number, string>();
  /** The inbox positions of the received signals. An entry may name a position whose message has not been added yet. */
  readonly #received = new Set<number>();
  readonly #unread = new Set<number>();

  get count(): number {
    return this.#unread.size;
  }

  /** The positions of the unread signals in the inbox. */
  get positions(): Iterable<number> {
    return this.#unread;
  }

  /** Whether a signal with the same `messageKey` has been added. `message` is then that signal or a repeat of it. */
  has(message: Message): boolean {
    return this.#keys.has(messageKey(message));
  }

  /**
   * Adds the next message of the inbox.
   *
   * @param isIgnored Whether the run ignores the message, which then only occupies a position.
   */
  addMessage(message: Message, isIgnored: boolean = false): void {
    const position = this.#position++;
    if (message.kind !== 'signal' || isIgnored || this.has(message)) return;
    this.#keys.add(messageKey(message));
    this.#names.set(position, message.name);
    if (!this.#received.has(position)) this.#unread.add(position);
  }

  addEntry(entry: Entry): void {
    if (entry.kind === 'unread') {
      this.#received.delete(entry.signal);
      if (this.#names.has(entry.signal)) this.#unread.add(entry.signal);
    } else if ('message' in entry && entry.message !== undefined) {
      this.#received.add(entry.message);
      this.#unread.delete(entry.message);
    }
  }

  /** Warns if the run has unread signals. Call this when the run ends. */
  report({ warnings }: Context<unknown>, workflow: string, id: string): void {
    if (this.count === 0) return;
    const names = new Set(this.#unread.values().map((position) => shown(this.#names.get(position))));
    const signals = this.count === 1 ? '1 signal' : `${this.count} signals`;
    const message = `run ${id} of workflow ${workflow} has ended without receiving ${signals} (${[...names].slice(0, NAMES_SHOWN).join(', ')}): get() lists them`;
    warnings.emit('QUORATE_WORKFLOW', message);
  }
}
