import type { ByteReader, ByteWriter } from '@quorate/patterns/base';

/** An internal replicated record with an epoch, such as the owners of a partition. See `AdvanceCommand`. */
export interface EpochRecord {
  readonly name: string;
  readonly epoch: number;
  readonly value: Uint8Array;
}

export function writeEpochRecord(writer: ByteWriter, { name, epoch, value }: EpochRecord): void {
  writer.text(name);
  writer.uint(epoch);
  writer.bytes(value);
}

/** Copies the value, because the record outlives the buffer. */
export function readEpochRecord(reader: ByteReader): EpochRecord {
  return { name: reader.text(), epoch: reader.uint(), value: new Uint8Array(reader.bytes()) };
}

export function writeEpochRecords(writer: ByteWriter, records: readonly EpochRecord[]): void {
  writer.uint(records.length);
  for (const record of records) writeEpochRecord(writer, record);
}

export function readEpochRecords(reader: ByteReader): EpochRecord[] {
  return Array.from({ length: reader.count(3) }, () => readEpochRecord(reader));
}
