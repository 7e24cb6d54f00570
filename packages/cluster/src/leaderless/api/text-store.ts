import { ANY, isBytes, rejects, shownValue } from '@quorate/patterns/base';
import { encodeCrdt, text } from '@quorate/patterns/crdt';
import type { StoreHost } from '../store-host.ts';
import { checkCalls, READ, STORE, WRITE } from './signatures.ts';
import type { ReadOptions, StoreOptions, WriteOptions } from './store-options.ts';
import { ValueStore } from './value-store.ts';

/**
 * A store with one collaboratively edited text per key. Concurrent insertions at the same position are not interleaved.
 *
 * Indexes count UTF-16 units, as in strings. An index beyond the end means the end, because others may have shortened
 * the text.
 *
 * @example
 * await node.store('notes', { type: 'text' }).insert('todo', 0, 'Buy milk');
 */
export class TextStore extends ValueStore<'text', string> {
  static {
    checkCalls(TextStore, {
      ...STORE,
      insert: rejects(ANY, ANY, ANY, WRITE),
      remove: rejects(ANY, ANY, ANY, WRITE),
      set: rejects(ANY, ANY, WRITE),
      save: rejects(ANY, READ),
      merge: rejects(ANY, ANY, WRITE),
    });
  }

  constructor(host: StoreHost, name: string, options?: StoreOptions) {
    super(host, name, 'text', options);
  }

  /** Returns the text, which is empty for a new key. */
  override async get(key: string, options?: ReadOptions): Promise<string> {
    return text.value(await this.look(key, options));
  }

  /** Inserts text before the character at `index`. */
  async insert(key: string, index: number, inserted: string, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'replace', index, 0, inserted);
  }

  /** Removes `count` characters from `index` on. */
  async remove(key: string, index: number, count: number, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'replace', index, count, '');
  }

  /** Replaces the text by editing only the part that differs. */
  async set(key: string, value: string, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'set', value);
  }

  /** Returns the text's full state, to open elsewhere with `sharedText({ saved })`, for example in a browser. */
  async save(key: string, options?: ReadOptions): Promise<Uint8Array> {
    return encodeCrdt(text, await this.look(key, options));
  }

  /** Merges bytes from a `sharedText`'s `changes` or `save`. Order and duplicates do not matter. */
  async merge(key: string, received: Uint8Array, options?: WriteOptions): Promise<void> {
    if (!isBytes(received))
      throw new TypeError(
        `merge takes the bytes returned by \`changes\` or \`save\` of a sharedText, not ${shownValue(received)}`,
      );
    await this.act(key, options, 'merge', received.toBase64());
  }
}
