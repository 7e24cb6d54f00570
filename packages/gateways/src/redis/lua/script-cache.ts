import { SHA1 } from '@quorate/patterns/integrity';
import { toBinary } from '../data/keyspace.ts';
import { ErrorReply } from '../resp/reply.ts';
import { parseScript } from './parser.ts';
import type { Block } from './syntax.ts';

const SCRIPT_BYTES_MAX = 64 * 1024;
const ALL_BYTES_MAX = 1024 * 1024;

interface Held {
  readonly script: Block;
  readonly bytes: number;
}

/** Those that clients have sent to this node, by their digest. Who asks for one that has been forgotten sends it again. */
export class ScriptCache {
  readonly #held: Map<string, Held> = new Map();
  #bytes = 0;

  /** Its digest. Throws when nobody could run it. */
  load(source: Uint8Array): string {
    const digest = hexOf(SHA1.of(source));
    if (this.find(digest) !== undefined) return digest;
    if (source.length > SCRIPT_BYTES_MAX) throw new ErrorReply('ERR a script may have 64 KB here');
    this.#held.set(digest, { script: parseScript(toBinary(source)), bytes: source.length });
    this.#bytes += source.length;
    while (this.#bytes > ALL_BYTES_MAX) this.#forget(this.#held.keys().next().value!);
    return digest;
  }

  /** It is then the last to be forgotten. */
  find(anyCase: string): Block | undefined {
    const digest = anyCase.toLowerCase();
    const held = this.#held.get(digest);
    if (this.#held.delete(digest)) this.#held.set(digest, held!);
    return held?.script;
  }

  clear(): void {
    for (const digest of [...this.#held.keys()]) this.#forget(digest);
  }

  #forget(digest: string): void {
    this.#bytes -= this.#held.get(digest)!.bytes;
    this.#held.delete(digest);
  }
}

const hexOf = (bytes: Uint8Array): string => [...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join('');
