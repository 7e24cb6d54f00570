/** Converts the record of a job to bytes, and back. Only the errors of its runs are encoded. */
import type { Values } from '../../runtime/values/values.ts';
import type { JobRecord, StoredRun } from './job-record.ts';

const ERROR_FIELDS = ['error', 'errorDetails'];

export function encodeRecord(values: Values, record: JobRecord): Uint8Array {
  const pack = (run: StoredRun): StoredRun => {
    try {
      return values.pack(run, ERROR_FIELDS);
    } catch {
      // The codec has failed, which must not stop the schedule.
      return { ...run, error: undefined, errorDetails: undefined };
    }
  };
  return new TextEncoder().encode(JSON.stringify({ ...record, runs: record.runs.map(pack) }));
}

/** An error that cannot be decoded is an `EncodedValue`, so that a tool can write the record back without losing it. */
export function decodeRecord(values: Values, bytes: Uint8Array): JobRecord {
  const record = JSON.parse(new TextDecoder().decode(bytes)) as JobRecord;
  return { ...record, runs: record.runs.map((run) => values.unpack(run, ERROR_FIELDS, 'inspect')) };
}
