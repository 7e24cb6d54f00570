/** Collaborative texts. The server cannot merge them, so an edit is computed here and stored by compare-and-set. */

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { wellFormedKey } from '@quorate/patterns/base';
import { type ChangedPart, changedPart, decodeCrdt, encodeCrdt, type TextState, text } from '@quorate/patterns/crdt';
import type { SessionOption, SharedTexts } from '../../../ports/sharing.ts';
import { invalid } from '../../../runtime/errors/engine-error.ts';
import { checkCalls } from '../../../runtime/validation/arguments.ts';
import { TEXTS } from './signatures.ts';
import { changeOf, GET, RedisStore } from './stores.ts';

const REPLACE = changeOf(readFileSync(new URL('./lua/stores/replace-text.lua', import.meta.url), 'utf8'));

export class RedisTexts extends RedisStore<string> implements SharedTexts {
  static {
    checkCalls(RedisTexts, TEXTS);
  }

  override async get(key: string, options?: SessionOption): Promise<string> {
    return text.value(await this.#read(key, options));
  }

  async insert(key: string, index: number, inserted: string, options?: SessionOption): Promise<void> {
    await this.#type(key, options, () => ({ index, count: 0, inserted }));
  }

  async remove(key: string, index: number, count: number, options?: SessionOption): Promise<void> {
    await this.#type(key, options, () => ({ index, count, inserted: '' }));
  }

  async set(key: string, value: string, options?: SessionOption): Promise<void> {
    await this.#type(key, options, (state) => changedPart(text.value(state), value));
  }

  async save(key: string, options?: SessionOption): Promise<Uint8Array> {
    return encodeCrdt(text, await this.#read(key, options));
  }

  async merge(key: string, received: Uint8Array, options?: SessionOption): Promise<void> {
    const state = readReceived(received);
    await this.#edit(key, options, () => state);
  }

  override async delete(key: string, options?: SessionOption): Promise<boolean> {
    let length = 0;
    await this.#edit(key, options, (state) => {
      length = text.length(state);
      return text.delete(state, 0, length);
    });
    return length > 0;
  }

  #type(key: string, options: SessionOption | undefined, partOf: (state: TextState) => ChangedPart): Promise<void> {
    return this.#edit(key, options, (state) => this.writer.authors.replace(this.#idOf(key), state, partOf(state)));
  }

  #idOf(key: string): string {
    return JSON.stringify([this.name, wellFormedKey(key, 'a key')]);
  }

  async #read(key: string, options: SessionOption | undefined): Promise<TextState> {
    return readText(await this.#inOrder(key, options, () => this.ask(GET, key, undefined)));
  }

  #edit(key: string, options: SessionOption | undefined, deltaOf: (state: TextState) => TextState): Promise<void> {
    return this.#inOrder(key, options, () => this.#replace(key, deltaOf));
  }

  /**
   * A call takes several round trips, each of which is ordered by its key. The call as a whole is therefore ordered
   * under another name.
   */
  #inOrder<T>(key: string, options: SessionOption | undefined, call: () => Promise<T>): Promise<T> {
    const line = this.#idOf(key);
    return this.withinTimeout(options, () => this.order.run(line, undefined, call));
  }

  async #replace(key: string, deltaOf: (state: TextState) => TextState): Promise<void> {
    for (;;) {
      const stored = await this.ask(GET, key, undefined);
      const before = readText(stored);
      const after = text.merge(before, deltaOf(before));
      if (after === before) return;
      const bytes = storedOf(after);
      if (bytes === storedOf(text.empty)) return;
      const digest = createHash('sha1')
        .update(String(stored ?? ''))
        .digest('hex');
      if ((await this.change(REPLACE, key, undefined, digest, bytes, text.length(after) === 0 ? '1' : '0')) > 0) return;
    }
  }
}

const storedOf = (state: TextState): string => encodeCrdt(text, state).toBase64();

function readText(stored: unknown): TextState {
  if (stored === null || stored === undefined) return text.empty;
  return decodeCrdt(text, new Uint8Array(Buffer.from(String(stored), 'base64')));
}

function readReceived(received: Uint8Array): TextState {
  try {
    return decodeCrdt(text, received);
  } catch (error) {
    throw Object.assign(invalid('the bytes are not the output of changes() or save() of a sharedText'), {
      cause: error,
    });
  }
}
