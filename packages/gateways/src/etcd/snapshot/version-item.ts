import { exactLeaseId, type VersionView } from '@quorate/cluster/core';
import type { BoltItem } from '../bolt/tree-writer.ts';
import type { Placed } from './history.ts';
import { REVISION_BYTES, TOMBSTONE_BYTES, TOMBSTONE_MARK, writeRevision } from './revision-bytes.ts';

/** The field tags of `mvccpb.KeyValue`, in the order that etcd writes them. Zero and empty fields are omitted. */
const KEY = 0x0a;
const CREATE_REVISION = 0x10;
const MOD_REVISION = 0x18;
const VERSION = 0x20;
const VALUE = 0x2a;
const LEASE = 0x30;

/** Encodes a key version as etcd stores it. One instance is reused for all versions. */
export class VersionItem implements BoltItem {
  #placed: Placed = undefined as unknown as Placed;
  keyBytes = 0;
  valueBytes = 0;

  of(placed: Placed): this {
    const { version } = placed;
    this.#placed = placed;
    const isTombstone = version.version === 0;
    this.keyBytes = isTombstone ? TOMBSTONE_BYTES : REVISION_BYTES;
    this.valueBytes = bytesField(version.keyBytes) + (isTombstone ? 0 : restBytes(version));
    return this;
  }

  write(target: Buffer, at: number): void {
    const { version, place } = this.#placed;
    writeRevision(target, at, version.revision, place);
    let end = at + this.keyBytes;
    if (version.version === 0) target[end - 1] = TOMBSTONE_MARK;
    if (version.keyBytes > 0) {
      end = writeVarint(target, writeVarint(target, end, KEY), version.keyBytes);
      version.copyKey(target, end);
      end += version.keyBytes;
    }
    if (version.version === 0) return;
    end = writeNumber(target, end, CREATE_REVISION, version.createRevision);
    end = writeNumber(target, end, MOD_REVISION, version.revision);
    end = writeNumber(target, end, VERSION, version.version);
    if (version.valueBytes > 0) {
      end = writeVarint(target, writeVarint(target, end, VALUE), version.valueBytes);
      version.copyValue(target, end);
      end += version.valueBytes;
    }
    if (Number.isInteger(version.lease)) writeNumber(target, end, LEASE, version.lease);
    else writeLong(target, writeVarint(target, end, LEASE), exactLeaseId(version.lease));
  }
}

const restBytes = ({ createRevision, revision, version, valueBytes, lease }: VersionView): number =>
  numberField(createRevision) +
  numberField(revision) +
  numberField(version) +
  bytesField(valueBytes) +
  (Number.isInteger(lease) ? numberField(lease) : 1 + longBytes(exactLeaseId(lease)));

const bytesField = (length: number): number => (length === 0 ? 0 : 1 + varintBytes(length) + length);
const numberField = (value: number): number => (value === 0 ? 0 : 1 + varintBytes(value));

function varintBytes(value: number): number {
  let size = 1;
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) size += 1;
  return size;
}

/** Returns the varint size of an id that exceeds the safe integer range. */
const longBytes = (value: bigint): number => Math.ceil(value.toString(2).length / 7);

function writeLong(target: Buffer, at: number, value: bigint): void {
  let end = at;
  let rest = value;
  for (; rest >= 0x80n; rest >>= 7n) target[end++] = Number(rest & 0x7fn) | 0x80;
  target[end] = Number(rest);
}

/** Writes a varint and returns the offset after it. */
function writeVarint(target: Buffer, at: number, value: number): number {
  let end = at;
  let rest = value;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) target[end++] = (rest % 0x80) | 0x80;
  target[end] = rest;
  return end + 1;
}

function writeNumber(target: Buffer, at: number, tag: number, value: number): number {
  return value === 0 ? at : writeVarint(target, writeVarint(target, at, tag), value);
}
