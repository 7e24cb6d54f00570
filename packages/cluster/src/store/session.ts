/** What one user has written and read, whichever processes served him: Terry and others, "Session Guarantees for Weakly Consistent Replicated Data", PDIS 1994. */
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import { enableWinsFlag, StateReader, StateWriter } from '@quorate/patterns/crdt';
import { bytesOfText, textOfBytes } from './bytes-in-json.ts';
import { fingerprintOf } from './entry.ts';
import { type Seen, Sight } from './seen.ts';

/** Of the keys that were used last. */
const KEYS_MAX = 16;
const TOKEN_VERSION = 1;
/** Of a digest, which stands for the name of a key: the token shows no names. */
const NAME_BYTES = 8;
const NO_BYTES: Uint8Array = new Uint8Array(0);

/** Calls that are given the same session, or one that was made of its token, see all that those before them have written and read, of the last 16 keys. */
export class Session {
  /** The one that was used last is the last. */
  readonly #seen: Map<string, Seen> = new Map();

  /** Throws `TypeError` for what is no token. */
  constructor(token?: string | null) {
    if (token === undefined || token === null || token === '') return;
    try {
      this.#read(new StateReader(bytesOfText(token.replaceAll('-', '+').replaceAll('_', '/'))));
    } catch (cause) {
      throw new TypeError('this is not the token of a session: begin a new one, without a token', { cause });
    }
  }

  /** For a cookie or a header: letters, digits, `-` and `_`. Empty while nothing was seen. */
  get token(): string {
    if (this.#seen.size === 0) return '';
    const writer = new StateWriter();
    writer.u8(TOKEN_VERSION);
    for (const [name, seen] of this.#seen) {
      writer.raw(bytesFromBinary(name));
      enableWinsFlag.write(seen, writer);
    }
    return textOfBytes(writer.take()).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
  }

  /** For stores: of a call that begins now. */
  sight(store: string, key: string): Sight {
    const name = binaryFromBytes(fingerprintOf({ namespace: store, key }, NO_BYTES), 0, NAME_BYTES);
    return new Sight(this.#seen.get(name) ?? enableWinsFlag.empty, (seen) => this.#note(name, seen));
  }

  #note(name: string, seen: Seen): void {
    const all = enableWinsFlag.merge(this.#seen.get(name) ?? enableWinsFlag.empty, seen);
    if (all.context.actors.length === 0) return;
    this.#seen.delete(name);
    this.#seen.set(name, all);
    if (this.#seen.size > KEYS_MAX) this.#seen.delete(this.#seen.keys().next().value!);
  }

  #read(reader: StateReader): void {
    if (reader.u8() !== TOKEN_VERSION) throw new TypeError('it is of another version');
    while (reader.remaining > 0) this.#note(binaryFromBytes(reader.raw(NAME_BYTES)), enableWinsFlag.read(reader));
  }
}
