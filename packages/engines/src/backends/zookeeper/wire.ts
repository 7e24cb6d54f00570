/** The needed part of ZooKeeper's wire format. Numbers are big-endian, and strings and bytes are length-prefixed. */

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

/** The next request id. 0 is the handshake, and negative ids are reserved. */
export const nextXid = (last: number): number => (last % 0x7fffffff) + 1;

/** The server's error codes. */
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

/** Create flags: deleted with its session, and named with a sequence number that increases within its parent. */
export const EPHEMERAL_SEQUENTIAL = 3;
export const CONTAINER = 4;

export interface Stat {
  /** The id of the transaction that created it, from one counter for the whole store. */
  readonly createdBy: bigint;
  readonly changedBy: bigint;
  /** Milliseconds since the Unix epoch. */
  readonly createdAt: number;
  /** Restarts at 0 when the node is recreated. */
  readonly version: number;
  /** The session of an ephemeral node, or 0n. */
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

  /** Returns the written bytes with their length prefix. */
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

  /** Returns a copy. */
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

/** One operation of a transaction. A `version` of -1 matches any. */
export type Change =
  | { readonly op: 'create'; readonly path: string; readonly data: Uint8Array }
  | { readonly op: 'setData'; readonly path: string; readonly data: Uint8Array; readonly version: number }
  | { readonly op: 'delete' | 'check'; readonly path: string; readonly version: number };

export function writeCreate(writer: WireWriter, path: string, data: Uint8Array, acl: Acl, flags: number): void {
  writer.text(path).bytes(data).int(1).int(ALL_PERMISSIONS).text(acl.scheme).text(acl.id).int(flags);
}

/** Writes an atomic transaction. */
export function writeMulti(writer: WireWriter, changes: readonly Change[], acl: Acl): void {
  for (const change of changes) {
    writer.int(Op[change.op]).boolean(false).int(-1);
    if (change.op === 'create') writeCreate(writer, change.path, change.data, acl, 0);
    else if (change.op === 'setData') writer.text(change.path).bytes(change.data).int(change.version);
    else writer.text(change.path).int(change.version);
  }
  writer.int(-1).boolean(true).int(-1);
}

/** Returns the failed operation and its code, or undefined if all were applied. */
export function readMulti(reader: WireReader): { readonly at: number; readonly code: number } | undefined {
  for (let at = 0; !reader.isAtEnd; at++) {
    const type = reader.int();
    if (reader.boolean()) return undefined;
    reader.int();
    if (type === Op.create) reader.text();
    else if (type === Op.setData) reader.stat();
    else if (type === Op.error) {
      const code = reader.int();
      // The operations before the failed one have the code 0.
      if (code !== 0) return { at, code };
    }
  }
  return undefined;
}
