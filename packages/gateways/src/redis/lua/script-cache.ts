import { SHA1 } from '@quorate/patterns/integrity';
import { toBinary } from '../data/keyspace.ts';
import { ErrorReply } from '../resp/reply.ts';
import { parseScript } from './parser.ts';
import type { Block } from './syntax.ts';

const SCRIPT_BYTES_MAX = 64 * 1024;
const CACHE_BYTES_MAX = 1024 * 1024;

interface CachedScript {
  readonly script: Block;
  readonly bytes: number;
}

/** The parsed scripts of this node by SHA-1 digest, with LRU eviction. Clients resend a script after `NOSCRIPT`. */
export class ScriptCache {
  readonly #cached: Map<string, CachedScript> = new Map();
  #bytes = 0;

  /** Returns the script's digest. Throws if it is too large or cannot be parsed. */
  load(source: Uint8Array): string {
    if (source.length > SCRIPT_BYTES_MAX) throw new ErrorReply('ERR the script exceeds 64 KB');
    const digest = SHA1.of(source).toHex();
    if (this.find(digest) !== undefined) return digest;
    this.#cached.set(digest, { script: parseScript(toBinary(source)), bytes: source.length });
    this.#bytes += source.length;
    while (this.#bytes > CACHE_BYTES_MAX) this.#evict(this.#cached.keys().next().value!);
    return digest;
  }

  /** Also marks the script as recently used. */
  find(sha: string): Block | undefined {
    const digest = sha.toLowerCase();
    const cached = this.#cached.get(digest);
    if (this.#cached.delete(digest)) this.#cached.set(digest, cached!);
    return cached?.script;
  }

  clear(): void {
    for (const digest of [...this.#cached.keys()]) this.#evict(digest);
  }

  #evict(digest: string): void {
    this.#bytes -= this.#cached.get(digest)!.bytes;
    this.#cached.delete(digest);
  }
}
