import type { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { readLeaseId, writeLeaseId } from '../lease-id.ts';
import type { KeyValue } from '../requests.ts';

/** A `KeyValue` that encodes itself without copying its fields. It must write the same bytes as `writeKeyValue`. */
export interface SelfWritingKeyValue extends KeyValue {
  writeTo(writer: ByteWriter): void;
}

export function writeKeyValue(writer: ByteWriter, kv: KeyValue): void {
  if ('writeTo' in kv) {
    (kv as SelfWritingKeyValue).writeTo(writer);
    return;
  }
  writer.bytes(kv.key);
  writer.bytes(kv.value);
  writer.uint(kv.createRevision);
  writer.uint(kv.modRevision);
  writer.uint(kv.version);
  writeLeaseId(writer, kv.lease);
}

export function readKeyValue(reader: ByteReader): KeyValue {
  return {
    key: reader.bytes(),
    value: reader.bytes(),
    createRevision: reader.uint(),
    modRevision: reader.uint(),
    version: reader.uint(),
    lease: readLeaseId(reader),
  };
}

/** The smallest encoded `KeyValue`: six one-byte fields. */
const KEY_VALUE_BYTES_MIN = 6;

export function readKeyValues(reader: ByteReader): KeyValue[] {
  const kvs: KeyValue[] = [];
  for (let left = reader.count(KEY_VALUE_BYTES_MIN); left > 0; left--) kvs.push(readKeyValue(reader));
  return kvs;
}

export function writeOptionalKeyValue(writer: ByteWriter, kv: KeyValue | undefined): void {
  writer.boolean(kv !== undefined);
  if (kv !== undefined) writeKeyValue(writer, kv);
}

export function readOptionalKeyValue(reader: ByteReader): KeyValue | undefined {
  return reader.boolean() ? readKeyValue(reader) : undefined;
}
