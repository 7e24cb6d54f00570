/**
 * Encryption with pre-shared keys. This file handles datagrams, and `keyed-port.ts` handles connections.
 *
 * A shared key is never used directly. One key is derived from it for connections, and one for the datagrams of each
 * process run, which uses a counter as the nonce. A key and nonce pair is therefore never reused, however many
 * datagrams are sent (NIST SP 800-38D, section 8.2.1).
 */
import { createCipheriv, createDecipheriv, createHash, hkdfSync, randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { Log } from '../../log.ts';
import { decodeText } from '../text-encoding.ts';
import { native } from '../time/native-timers.ts';
import { NONBLOCKING_READ, reloadEvery } from './reload.ts';

export interface SharedKeyOptions {
  /** Keys as returned by `makeSharedKey`. The first is used to encrypt, and all are accepted for decryption. */
  readonly keys?: readonly string[] | undefined;
  /**
   * Alternative to `keys`: a file with one key per line, reloaded at run time. Blank lines and `#` lines are ignored.
   */
  readonly file?: string | undefined;
  readonly log?: Log | undefined;
}

/** Generates a random 256-bit key, encoded as base64url. */
export const makeSharedKey = (): string => randomBytes(KEY_BYTES).toString('base64url');

/** A shared key is missing or invalid. The message never contains the key. */
export class SharedKeyError extends Error {
  override readonly name = 'SharedKeyError';
}

const KEY_BYTES = 32;
const NAME_BYTES = 4;
const RUN_BYTES = 12;
const COUNT_BYTES = 6;
const TAG_BYTES = 16;
/** The first byte of an encrypted packet. No plaintext packet starts with it. */
const SEALED = 2;
const HEAD_BYTES = 1 + NAME_BYTES + RUN_BYTES + COUNT_BYTES;
/** Interval at which the key file is checked for changes. */
const RELOAD_INTERVAL_MS = 5_000;
/** Maximum number of cached per-run datagram keys. */
const RUNS_MAX = 10_000;

interface Key {
  readonly secret: Uint8Array;
  /** A short hash that identifies the key without revealing it. */
  readonly name: string;
  readonly ofRuns: Map<string, Uint8Array>;
}

interface KeyedSocket {
  once(event: 'close', listener: () => void): unknown;
  destroy(): unknown;
}

/** Pre-shared keys that encrypt and authenticate datagrams and connections. Create with `SharedKeys.open`. */
export class SharedKeys implements Disposable {
  /** Always true: only a holder of the key can encrypt a packet, so a packet that decrypts is authentic. */
  readonly isSecret = true;
  readonly overheadBytes: number = HEAD_BYTES + TAG_BYTES;
  readonly #options: SharedKeyOptions;
  readonly #run: Buffer = randomBytes(RUN_BYTES);
  readonly #timer: ReturnType<typeof setInterval> | undefined;
  /** Open connections, each with the name of its key. */
  readonly #connections = new Map<KeyedSocket, string>();
  #count = 0;
  #text: string;
  #keys: readonly [Key, ...Key[]];
  #lastReloadError = '';

  /** Loads the keys. Rejects with `SharedKeyError` if they are unreadable or invalid. */
  static async open(given: SharedKeyOptions): Promise<SharedKeys> {
    // Make the path absolute, so that reloading still works after the working directory changes.
    const options = given.file === undefined ? given : { ...given, file: resolve(given.file) };
    const text = await textOf(options);
    return new SharedKeys(options, text, keysIn(text, options));
  }

  private constructor(options: SharedKeyOptions, text: string, keys: readonly [Key, ...Key[]]) {
    this.#options = options;
    this.#text = text;
    this.#keys = keys;
    if (options.file === undefined) return;
    this.#timer = reloadEvery(RELOAD_INTERVAL_MS, () => this.refresh());
  }

  /** Reloads the key file now. If it is invalid, the previous keys stay in use. Never rejects. */
  async refresh(): Promise<void> {
    const { log } = this.#options;
    try {
      const text = await textOf(this.#options, NONBLOCKING_READ);
      if (text !== this.#text) this.#keys = keysIn(text, this.#options);
      this.#lastReloadError = '';
      if (text === this.#text) return;
      this.#text = text;
      for (const [socket, identity] of this.#connections)
        if (!this.#keys.some(({ name }) => name === identity)) socket.destroy();
      log?.info('keys reloaded', { inUse: this.#keys[0].name, accepted: this.#keys.map(({ name }) => name).join() });
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#lastReloadError)
        log?.warn('new keys cannot be used, the previous ones stay in use', { reason: message });
      this.#lastReloadError = message;
    }
  }

  /** The TLS pre-shared key and its identity, for outgoing connections. */
  get forConnections(): { readonly identity: string; readonly psk: Uint8Array } {
    const [key] = this.#keys;
    return { identity: key.name, psk: derived(key.secret, '', 'connections') };
  }

  /** Returns the TLS pre-shared key for the identity that a client sent, or undefined if it is unknown. */
  ofConnection(identity: string): Uint8Array | undefined {
    const found = this.#keys.find(({ name }) => name === identity);
    return found && derived(found.secret, '', 'connections');
  }

  /**
   * Closes the socket if the named key is later removed.
   * @internal
   */
  follow(socket: KeyedSocket, identity: string): void {
    this.#connections.set(socket, identity);
    socket.once('close', () => this.#connections.delete(socket));
  }

  seal(packet: Uint8Array): Uint8Array {
    const [key] = this.#keys;
    const sealed = Buffer.allocUnsafe(packet.length + this.overheadBytes);
    this.#count += 1;
    sealed[0] = SEALED;
    sealed.write(key.name, 1, 'hex');
    this.#run.copy(sealed, 1 + NAME_BYTES);
    sealed.writeUIntBE(this.#count, HEAD_BYTES - COUNT_BYTES, COUNT_BYTES);
    const head = sealed.subarray(0, HEAD_BYTES);
    const cipher = createCipheriv('aes-256-gcm', keyOfRun(key, head), nonceOf(head));
    cipher.setAAD(head);
    sealed.set(cipher.update(packet), HEAD_BYTES);
    cipher.final();
    sealed.set(cipher.getAuthTag(), HEAD_BYTES + packet.length);
    return sealed;
  }

  /** Decrypts a packet. Returns undefined if it was modified or not sealed with one of the keys. */
  open(sealed: Uint8Array): Uint8Array | undefined {
    const key = sealed.length < this.overheadBytes || sealed[0] !== SEALED ? undefined : this.#keyNamed(sealed);
    if (key === undefined) return undefined;
    const bytes = Buffer.from(sealed.buffer, sealed.byteOffset, sealed.length);
    const head = bytes.subarray(0, HEAD_BYTES);
    const run = runOf(head);
    const isKnown = key.ofRuns.has(run);
    const decipher = createDecipheriv('aes-256-gcm', keyOfRun(key, head), nonceOf(head));
    decipher.setAAD(head);
    decipher.setAuthTag(bytes.subarray(-TAG_BYTES));
    const packet = decipher.update(bytes.subarray(HEAD_BYTES, -TAG_BYTES));
    try {
      decipher.final();
      return packet;
    } catch {
      // Do not cache a key derived for a packet that failed authentication.
      if (!isKnown) key.ofRuns.delete(run);
      return undefined;
    }
  }

  /** Explains why a packet cannot be opened if it looks like it came from a misconfigured peer. Otherwise undefined. */
  objectionTo(sealed: Uint8Array): string | undefined {
    if (sealed[0] === 1) return 'it sends plaintext: give it the same key as this process';
    if (sealed[0] !== SEALED || sealed.length < this.overheadBytes || this.#keyNamed(sealed) !== undefined)
      return undefined;
    return 'it encrypts with a key that this process does not have: give all processes the same keys, and list a new key last until all of them have it';
  }

  #keyNamed(sealed: Uint8Array): Key | undefined {
    const name = sealed.subarray(1, 1 + NAME_BYTES).toHex();
    return this.#keys.find((key) => key.name === name);
  }

  [Symbol.dispose](): void {
    if (this.#timer !== undefined) native.clearInterval(this.#timer);
  }
}

const runOf = (head: Buffer): string => head.toString('latin1', 1 + NAME_BYTES, 1 + NAME_BYTES + RUN_BYTES);

function keyOfRun({ secret, ofRuns }: Key, head: Buffer): Uint8Array {
  const run = runOf(head);
  const found = ofRuns.get(run);
  if (found !== undefined) return found;
  const made = derived(secret, head.subarray(1 + NAME_BYTES, 1 + NAME_BYTES + RUN_BYTES), 'datagrams');
  if (ofRuns.size >= RUNS_MAX) ofRuns.clear();
  ofRuns.set(run, made);
  return made;
}

/** Returns the 12-byte nonce: the packet counter from the header, padded with zeros. */
function nonceOf(head: Buffer): Uint8Array {
  const nonce = new Uint8Array(12);
  nonce.set(head.subarray(-COUNT_BYTES), 12 - COUNT_BYTES);
  return nonce;
}

const derived = (secret: Uint8Array, salt: Uint8Array | string, use: string): Uint8Array =>
  new Uint8Array(hkdfSync('sha256', secret, salt, `quorate ${use}`, KEY_BYTES));

async function textOf({ keys = [], file }: SharedKeyOptions, flag?: number): Promise<string> {
  if (file === undefined) return keys.join('\n');
  try {
    // Keys are ASCII, but comments can be in any encoding.
    return decodeText(await readFile(file, { flag }));
  } catch (cause) {
    throw new SharedKeyError(`cannot read the key file: ${(cause as Error).message}`, { cause });
  }
}

function keysIn(text: string, { file }: SharedKeyOptions): readonly [Key, ...Key[]] {
  const keys = text.split(/\r\n?|\n/).flatMap((line, at) => {
    const given = line.trim();
    if (given === '' || given.startsWith('#')) return [];
    const secret = bytesOf(given);
    if (secret !== undefined) return [keyOf(secret)];
    const where = file === undefined ? `key ${at + 1}` : `${file}, line ${at + 1}`;
    throw new SharedKeyError(
      `${where}: expected a key from "quorate data-key" (43 letters, digits, - and _), got ${given.length} characters`,
    );
  });
  const [first, ...others] = keys;
  if (first !== undefined) return [first, ...others];
  throw new SharedKeyError(`${file ?? 'the list of keys'} contains no key: generate one with "quorate data-key"`);
}

/** Decodes a 32-byte key. Hex and standard base64 are also accepted, since other tools generate those. */
function bytesOf(text: string): Uint8Array | undefined {
  if (/^[0-9a-f]{64}$/i.test(text)) return Buffer.from(text, 'hex');
  return /^[\w+/-]{43}=?$/.test(text) ? Buffer.from(text, 'base64url') : undefined;
}

function keyOf(secret: Uint8Array): Key {
  const name = createHash('sha256')
    .update('quorate name')
    .update(derived(secret, '', 'name'))
    .digest('hex');
  return { secret, name: name.slice(0, 2 * NAME_BYTES), ofRuns: new Map() };
}
