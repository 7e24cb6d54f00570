import { isBytes, shownValue } from '@quorate/patterns/base';
import { encodeCrdt, text } from '@quorate/patterns/crdt';
import { textOfBytes } from './bytes-in-json.ts';
import type { StoreHost } from './store-host.ts';
import type { ReadOptions, StoreOptions, WriteOptions } from './store-options.ts';
import { ValueStore } from './value-store.ts';

/**
 * A text for each key that many may edit at once. What two write at the same place stands one behind the other, each in one piece. Indexes count as in strings; what is beyond the
 * end, since others have shortened the text meanwhile, counts as the end.
 */
export class TextStore extends ValueStore<'text', string> {
  constructor(host: StoreHost, name: string, options?: StoreOptions) {
    super(host, name, 'text', options);
  }

  /** Empty when there is nothing. */
  override async get(key: string, options?: ReadOptions): Promise<string> {
    return text.value(await this.look(key, options));
  }

  /** Before the character at `index`. */
  async insert(key: string, index: number, inserted: string, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'replace', index, 0, inserted);
  }

  async remove(key: string, index: number, count: number, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'replace', index, count, '');
  }

  /** Makes it this text, by changing only the part in which it differs. */
  async set(key: string, value: string, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'set', value);
  }

  /** Everything, for a `sharedText({ saved })` somewhere else: in a browser, on a device that is often offline. */
  async save(key: string, options?: ReadOptions): Promise<Uint8Array> {
    return encodeCrdt(text, await this.look(key, options));
  }

  /** Takes in what the `changes` or `save` of such a `sharedText` gave: in any order, as often as it comes. */
  async merge(key: string, received: Uint8Array, options?: WriteOptions): Promise<void> {
    if (!isBytes(received))
      throw new TypeError(
        `merge takes the bytes that \`changes\` or \`save\` of a sharedText gave, not ${shownValue(received)}`,
      );
    await this.act(key, options, 'merge', textOfBytes(received));
  }
}
