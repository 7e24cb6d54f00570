import { ByteWriter } from '@quorate/patterns/base';
import { writeWatchMessage } from '../../protocol/codec/watches.ts';
import type { WatchMessage } from '../../protocol/requests.ts';
import { needsParts } from './watch-parts.ts';

/** Caches the last encoded message, because watchers of the same range receive the same message object. */
export class WatchEncoder {
  readonly #writer: ByteWriter = new ByteWriter(4096);
  #message: WatchMessage | undefined;
  #encoded: Uint8Array = new Uint8Array(0);

  /** Like `needsParts`, but free for the message that was encoded last. */
  needsParts(message: WatchMessage): boolean {
    return this.#message !== message && needsParts(message);
  }

  encode(message: WatchMessage): Uint8Array {
    if (this.#message !== message) {
      writeWatchMessage(this.#writer, message);
      this.#encoded = this.#writer.take();
      this.#message = message;
    }
    return this.#encoded;
  }
}
