/**
 * Keys that some processes have in common: what one of them encrypts, the others can read, and nobody else. For datagrams here, for connections in `keyed-port.ts`.
 *
 * A key is used by none directly: from it come one for connections, and one for the datagrams of each process that runs, which counts them. So no two of them are ever
 * encrypted with the same key and number, however many there are (NIST SP 800-38D, section 8.2.1).
 */
import { createCipheriv, createDecipheriv, createHash, hkdfSync, randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { Log } from '../log.ts';
import { native } from './native-timers.ts';
import { rereadEvery, WITHOUT_WAITING } from './rereading.ts';

export interface SharedKeyOptions {
  /** Each as `makeSharedKey` gives it. The first one encrypts; what another has encrypted is read too. */
  readonly keys?: readonly string[] | undefined;
  /** In place of them: a file with a key on each line, empty lines and those with `#` aside. Read again while the process runs. */
  readonly file?: string | undefined;
  readonly log?: Log | undefined;
}

/** The text of a new key. */
export const makeSharedKey = (): string => randomBytes(KEY_BYTES).toString('base64url');

/** Names what is wrong with a key, and never shows it. */
export class SharedKeyError extends Error {
  override readonly name = 'SharedKeyError';
}

const KEY_BYTES = 32;
const NAME_BYTES = 4;
const RUN_BYTES = 12;
const COUNT_BYTES = 6;
const TAG_BYTES = 16;
/** No packet in plain text begins with it. */
const SEALED = 2;
const HEAD_BYTES = 1 + NAME_BYTES + RUN_BYTES + COUNT_BYTES;
/** How often the file is looked at. */
const LOOK_MS = 5_000;
/** Keys of other processes' runs that are remembered. */
const RUNS_MAX = 10_000;

interface Key {
  readonly secret: Uint8Array;
  /** Tells keys apart, and nothing of them. */
  readonly name: string;
  readonly ofRuns: Map<string, Uint8Array>;
}

interface KeyedSocket {
  once(event: 'close', listener: () => void): unknown;
  destroy(): unknown;
}

export class SharedKeys implements Disposable {
  /** Whoever can seal a packet has the key. */
  readonly isSecret = true;
  readonly overheadBytes: number = HEAD_BYTES + TAG_BYTES;
  readonly #options: SharedKeyOptions;
  readonly #run: Buffer = randomBytes(RUN_BYTES);
  readonly #timer: ReturnType<typeof setInterval> | undefined;
  /** With the name of the key that each was made with. */
  readonly #connections = new Map<KeyedSocket, string>();
  #count = 0;
  #text: string;
  #keys: readonly [Key, ...Key[]];
  #complaint = '';

  /** Rejects with `SharedKeyError`. */
  static async open(given: SharedKeyOptions): Promise<SharedKeys> {
    // It is read again, wherever the process has gone by then.
    const options = given.file === undefined ? given : { ...given, file: resolve(given.file) };
    const text = await textOf(options);
    return new SharedKeys(options, text, keysIn(text, options));
  }

  private constructor(options: SharedKeyOptions, text: string, keys: readonly [Key, ...Key[]]) {
    this.#options = options;
    this.#text = text;
    this.#keys = keys;
    if (options.file === undefined) return;
    this.#timer = rereadEvery(LOOK_MS, () => this.refresh());
  }

  /** Looks at the file now. What cannot be used leaves the former keys in use. Never rejects. */
  async refresh(): Promise<void> {
    const { log } = this.#options;
    try {
      const text = await textOf(this.#options, WITHOUT_WAITING);
      if (text !== this.#text) this.#keys = keysIn(text, this.#options);
      this.#complaint = '';
      if (text === this.#text) return;
      this.#text = text;
      for (const [socket, identity] of this.#connections)
        if (!this.#keys.some(({ name }) => name === identity)) socket.destroy();
      log?.info('keys read anew', { inUse: this.#keys[0].name, accepted: this.#keys.map(({ name }) => name).join() });
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#complaint)
        log?.warn('new keys cannot be used, the former ones stay in use', { reason: message });
      this.#complaint = message;
    }
  }

  /** For a connection that is made: the key in use, and its name. */
  get forConnections(): { readonly identity: string; readonly psk: Uint8Array } {
    const [key] = this.#keys;
    return { identity: key.name, psk: derived(key.secret, '', 'connections') };
  }

  /** The key that a caller names; undefined when there is none of that name. */
  ofConnection(identity: string): Uint8Array | undefined {
    const found = this.#keys.find(({ name }) => name === identity);
    return found && derived(found.secret, '', 'connections');
  }

  /** Ends a connection when the key of that name is taken out. @internal */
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

  /** Undefined for what was not sealed with one of the keys, or was changed. */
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
      // A stranger's runs are not worth remembering.
      if (!isKnown) key.ofRuns.delete(run);
      return undefined;
    }
  }

  /** Why a packet that cannot be opened can come of a process that should be one of ours; undefined for noise. */
  objectionTo(sealed: Uint8Array): string | undefined {
    if (sealed[0] === 1) return 'it sends plain text: give it the same key as this process';
    if (sealed[0] !== SEALED || sealed.length < this.overheadBytes || this.#keyNamed(sealed) !== undefined)
      return undefined;
    return 'it encrypts with a key that this process does not have: give all the same keys, a new one last until all have it';
  }

  #keyNamed(sealed: Uint8Array): Key | undefined {
    const name = Buffer.from(sealed.subarray(1, 1 + NAME_BYTES)).toString('hex');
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

/** Its number, in twelve bytes. */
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
    const bytes = await readFile(file, { flag });
    // As `>` of PowerShell writes it.
    return bytes.toString(bytes[0] === 0xff ? 'utf16le' : 'utf8');
  } catch (cause) {
    throw new SharedKeyError(`the file of keys cannot be read: ${(cause as Error).message}`, { cause });
  }
}

function keysIn(text: string, { file }: SharedKeyOptions): readonly [Key, ...Key[]] {
  const keys = text.split(/\r?\n/).flatMap((line, at) => {
    const given = line.trim();
    if (given === '' || given.startsWith('#')) return [];
    const secret = bytesOf(given);
    if (secret !== undefined) return [keyOf(secret)];
    const where = file === undefined ? `key ${at + 1}` : `${file}, line ${at + 1}`;
    throw new SharedKeyError(
      `${where}: expected a key as "quorate data-key" makes it, 43 letters, digits, - and _: there are ${given.length} characters`,
    );
  });
  const [first, ...others] = keys;
  if (first !== undefined) return [first, ...others];
  throw new SharedKeyError(`${file ?? 'the list of keys'} holds no key: "quorate data-key" makes one`);
}

/** Also as other programs write 32 bytes. */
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
