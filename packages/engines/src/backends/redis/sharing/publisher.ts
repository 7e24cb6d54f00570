/**
 * Publishes the messages of one process, in order per channel. If the client may reorder commands, one is in flight at
 * a time, and the next carries all messages that arrived meanwhile.
 */

import { readFileSync } from 'node:fs';
import { orderedScriptOf } from '../script.ts';
import type { StoreKeys } from './store-keys.ts';
import type { StoreParts } from './stores.ts';
import { ONCE_ONLY } from './writer.ts';

const PUBLISH = orderedScriptOf(ONCE_ONLY, readFileSync(new URL('./lua/publish.lua', import.meta.url), 'utf8'));

/** The limits of one command, in messages and in characters. */
const MESSAGES_MAX = 1000;
const LENGTH_MAX = 1024 * 1024;

interface Batch {
  readonly texts: string[];
  length: number;
  sent?: Promise<unknown>;
}

export class Publisher {
  readonly #parts: StoreParts;
  /** The unsent batch of each channel. */
  readonly #open: Map<string, Batch> = new Map();

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  async publish(storeKeys: StoreKeys, name: string, text: string): Promise<void> {
    const open = this.#open.get(storeKeys.channel);
    const hasRoom = open !== undefined && open.texts.length < MESSAGES_MAX && open.length < LENGTH_MAX;
    const batch: Batch = hasRoom ? open : { texts: [], length: 0 };
    batch.texts.push(text);
    batch.length += text.length;
    batch.sent ??= this.#send(storeKeys, name, batch);
    await batch.sent;
  }

  #send(storeKeys: StoreKeys, name: string, batch: Batch): Promise<unknown> {
    const { run, order, writer, epoch } = this.#parts;
    const { channel } = storeKeys;
    const keys = [`${storeKeys.of(name).index}/${writer.actor}`];
    this.#open.set(channel, batch);
    return order.run(channel, epoch(), () => {
      if (this.#open.get(channel) === batch) this.#open.delete(channel);
      return writer.numbered((numbers) => run(PUBLISH, keys, [channel, ...batch.texts, ...numbers]));
    });
  }
}
