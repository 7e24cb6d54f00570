/** ZooKeeper's binary format, as far as it is needed: numbers are big-endian, text and bytes have their length before them. */

export const Op = {
  create: 1,
  delete: 2,
  exists: 3,
  getData: 4,
  setData: 5,
  getChildren: 8,
  sync: 9,
  check: 13,
  multi: 14,
  createWithStat: 15,
  createContainer: 19,
  auth: 100,
  error: -1,
} as const;

/** The number of a request. 0 stands for the greeting, and those below it are the server's own. */
export const nextXid = (last: number): number => (last % 0x7fffffff) + 1;

/** What the server refuses with. */
export const Refused = {
  badArguments: -8,
  noNode: -101,
  noAuth: -102,
  badVersion: -103,
  nodeExists: -110,
  notEmpty: -111,
  sessionExpired: -112,
  sessionMoved: -118,
  localSession: -120,
  requestTimeout: -122,
  loginRequired: -124,
  quotaExceeded: -125,
  throttled: -127,
} as const;

/** Create flags: gone with its session, and with a number after its name that grows within its parent. */
export const EPHEMERAL_SEQUENTIAL = 3;
export const CONTAINER = 4;

export interface Stat {
  /** Of the transaction that created it: one count for the whole store. */
  readonly createdBy: bigint;
  readonly changedBy: bigint;
  /** Milliseconds since 1970. */
  readonly createdAt: number;
  /** Begins at 0 with each creation. */
  readonly version: number;
  /** The session that it goes with; 0n for none. */
  readonly owner: bigint;
  readonly childCount: number;
}

export interface Acl {
  readonly scheme: string;
  readonly id: string;
}
const ALL_PERMISSIONS = 31;

export class WireWriter {
  readonly #parts: Uint8Array[] = [];

  int(value: number): this {
    const bytes = Buffer.alloc(4);
    bytes.writeInt32BE(value);
    return this.#add(bytes);
  }

  long(value: bigint): this {
    const bytes = Buffer.alloc(8);
    bytes.writeBigInt64BE(value);
    return this.#add(bytes);
  }

  boolean(value: boolean): this {
    return this.#add(Uint8Array.of(value ? 1 : 0));
  }

  bytes(value: Uint8Array): this {
    return this.int(value.length).#add(value);
  }

  text(value: string): this {
    return this.bytes(Buffer.from(value));
  }

  /** What was written, with its length before it. */
  frame(): Buffer {
    const body = Buffer.concat(this.#parts);
    return Buffer.concat([new WireWriter().int(body.length).#parts[0]!, body]);
  }

  #add(bytes: Uint8Array): this {
    this.#parts.push(bytes);
    return this;
  }
}

export class WireReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  int(): number {
    this.#at += 4;
    return this.#bytes.readInt32BE(this.#at - 4);
  }

  long(): bigint {
    this.#at += 8;
    return this.#bytes.readBigInt64BE(this.#at - 8);
  }

  boolean(): boolean {
    this.#at += 1;
    return this.#bytes.readUInt8(this.#at - 1) !== 0;
  }

  /** A copy. */
  bytes(): Uint8Array {
    const length = Math.max(0, this.int());
    this.#at += length;
    return Uint8Array.from(this.#bytes.subarray(this.#at - length, this.#at));
  }

  text(): string {
    const length = Math.max(0, this.int());
    this.#at += length;
    return this.#bytes.toString('utf8', this.#at - length, this.#at);
  }

  texts(): string[] {
    return Array.from({ length: Math.max(0, this.int()) }, () => this.text());
  }

  stat(): Stat {
    const [createdBy, changedBy] = [this.long(), this.long()];
    const createdAt = Number(this.long());
    this.long();
    const version = this.int();
    this.int();
    this.int();
    const owner = this.long();
    this.int();
    const childCount = this.int();
    this.long();
    return { createdBy, changedBy, createdAt, version, owner, childCount };
  }
}

/** A request that changes something, or must hold for others of the same transaction. `version` -1: any. */
export type Change =
  | { readonly op: 'create'; readonly path: string; readonly data: Uint8Array }
  | { readonly op: 'setData'; readonly path: string; readonly data: Uint8Array; readonly version: number }
  | { readonly op: 'delete' | 'check'; readonly path: string; readonly version: number };

export function writeCreate(writer: WireWriter, path: string, data: Uint8Array, acl: Acl, flags: number): void {
  writer.text(path).bytes(data).int(1).int(ALL_PERMISSIONS).text(acl.scheme).text(acl.id).int(flags);
}

/** All of them in one step, or none. */
export function writeMulti(writer: WireWriter, changes: readonly Change[], acl: Acl): void {
  for (const change of changes) {
    writer.int(Op[change.op]).boolean(false).int(-1);
    if (change.op === 'create') writeCreate(writer, change.path, change.data, acl, 0);
    else if (change.op === 'setData') writer.text(change.path).bytes(change.data).int(change.version);
    else writer.text(change.path).int(change.version);
  }
  writer.int(-1).boolean(true).int(-1);
}

/** Which was refused, and why; undefined when all were carried out. */
export function readMulti(reader: WireReader): { readonly at: number; readonly code: number } | undefined {
  for (let at = 0; !reader.isAtEnd; at++) {
    const type = reader.int();
    if (reader.boolean()) return undefined;
    reader.int();
    if (type === Op.create) reader.text();
    else if (type === Op.setData) reader.stat();
    else if (type === Op.error) {
      const code = reader.int();
      // Those before the refused one have 0.
      if (code !== 0) return { at, code };
    }
  }
  return undefined;
}
