/**
 * The key format of etcd's `key` bucket: the revision, `_` and the sub-revision, followed by `t` for a tombstone. Both
 * numbers are 8 bytes, big-endian.
 */

export const REVISION_BYTES = 17;
export const TOMBSTONE_BYTES = 18;
const SEPARATOR = 0x5f;
export const TOMBSTONE_MARK = 0x74;

export function writeUint64(target: Buffer, at: number, value: number): void {
  target.writeUInt32BE(Math.floor(value / 2 ** 32), at);
  target.writeUInt32BE(value % 2 ** 32, at + 4);
}

export const placeIn = (key: Buffer): number => key.readUInt32BE(9) * 2 ** 32 + key.readUInt32BE(13);

export function writeRevision(target: Buffer, at: number, revision: number, place: number): void {
  writeUint64(target, at, revision);
  target[at + 8] = SEPARATOR;
  writeUint64(target, at + 9, place);
}
