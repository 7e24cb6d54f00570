import { changedPart, text } from '@quorate/patterns/crdt';
import { Replica, type Shared, type SharedOptions } from './replica.ts';

/** A replica of a text CRDT. */
export interface SharedText extends Shared {
  /** The current text. */
  readonly value: string;
  /** The length in UTF-16 code units. */
  readonly length: number;
  /** Inserts text before position `index`, counted in UTF-16 code units. */
  insert(index: number, inserted: string): void;
  /** Deletes `count` code units, starting at `index`. */
  delete(index: number, count: number): void;
  /**
   * Replaces the text, editing only the part that differs. Suits an input field that reports only its current value.
   */
  set(value: string): void;
}

/**
 * Creates a replica of a text CRDT for collaborative editing. Edits apply locally at once, also offline. Replicas that
 * have merged the same changes have the same text. Concurrent insertions at one position are not interleaved.
 *
 * @example
 * const note = sharedText();
 * note.insert(0, 'Buy tea');
 * socket.send(note.changes());
 */
export function sharedText(options: SharedOptions = {}): SharedText {
  const replica = new Replica('sharedText', text, options);
  const splice = (index: number, count: number, inserted: string): void => {
    if (count > 0) replica.change(text.delete(replica.state, index, count));
    if (inserted !== '') replica.change(text.insert(replica.state, index, inserted, replica.actor));
  };
  return {
    get value() {
      return text.value(replica.state);
    },
    get length() {
      return text.length(replica.state);
    },
    insert: (index, inserted) => splice(index, 0, inserted),
    delete: (index, count) => splice(index, count, ''),
    set(value) {
      const { index, count, inserted } = changedPart(text.value(replica.state), value);
      splice(index, count, inserted);
    },
    changes: () => replica.changes(),
    merge: (received) => replica.merge(received),
    save: () => replica.save(),
  };
}
