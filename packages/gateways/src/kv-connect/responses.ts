import type { KvCommitResult, KvErrorCode, KvStoredEntry } from '@quorate/cluster/kv';
import { encode } from '../etcd/protobuf/message.ts';
import {
  AtomicWriteOutput,
  type Entry,
  READ_SUCCEEDED,
  SnapshotReadOutput,
  WatchOutput,
  WriteStatus,
} from './messages.ts';

/** Clients repeat a request after any 5xx status, without end. Only transient errors that changed nothing get one. */
export const STATUS_OF: Readonly<Partial<Record<KvErrorCode, number>>> = {
  'invalid-argument': 400,
  'too-large': 400,
  'type-mismatch': 400,
  unsupported: 400,
  unauthenticated: 401,
  'permission-denied': 403,
  'no-space': 409,
};

type Entries = readonly (KvStoredEntry | undefined)[];

const NO_BYTES = new Uint8Array(0);

const entryOf = ({ key, data, encoding, versionstamp }: KvStoredEntry): Entry => ({
  key,
  value: data,
  encoding,
  versionstamp: Buffer.from(versionstamp, 'hex'),
});

export function encodeRead(pages: readonly (readonly KvStoredEntry[])[]): Buffer {
  const ranges = pages.map((page) => ({ values: page.map(entryOf) }));
  return encode(SnapshotReadOutput, { ranges, readIsStronglyConsistent: true, status: READ_SUCCEEDED });
}

/** `result` is undefined if the outcome is unknown. */
export function encodeWrite(result: KvCommitResult | undefined): Buffer {
  const output = { status: WriteStatus.unspecified as number, versionstamp: NO_BYTES, failedChecks: [] };
  if (result?.kind === 'committed')
    return encode(AtomicWriteOutput, {
      ...output,
      status: WriteStatus.success,
      versionstamp: Buffer.from(result.versionstamp, 'hex'),
    });
  if (result?.kind === 'check-failed')
    return encode(AtomicWriteOutput, {
      ...output,
      status: WriteStatus.checkFailed,
      failedChecks: result.failedChecks,
    });
  return encode(AtomicWriteOutput, output);
}

/** Returns one frame of a watch. Every key is marked as changed, because Deno takes an unchanged one for deleted. */
export function encodeWatchFrame(entries: Entries): Buffer {
  const keys = entries.map((entry) => ({ changed: true, entryIfChanged: entry && entryOf(entry) }));
  const output = encode(WatchOutput, { status: READ_SUCCEEDED, keys });
  const length = Buffer.alloc(4);
  length.writeUInt32LE(output.length);
  return Buffer.concat([length, output]);
}
