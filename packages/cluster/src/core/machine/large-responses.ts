/** Encodes and decodes responses with many keys in slices. The format is that of `key-responses.ts`. */
import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { readResponse } from '../../commands/responses.ts';
import type { Response } from '../../commands/table.ts';
import { readKeyResponse, writeKeyResponse, writeKeyResponseHead } from '../../protocol/codec/key-responses.ts';
import { readKeyValue, writeKeyValue } from '../../protocol/codec/key-values.ts';
import { Kind } from '../../protocol/codec/kinds.ts';
import { CoreError } from '../../protocol/errors.ts';
import type { KeyValue, TxnOperationResponse } from '../../protocol/requests.ts';
import { encodedBytes } from './keys/stored-version.ts';
import { Cost, type Sliced, unitsOfBytes, type WorkMeter } from './work-meter.ts';

/** The most by which `encodedBytes` can underestimate one key, and the largest head of a response. */
const SLACK_BYTES = 40;

export function copyCost(kv: KeyValue): number {
  return Cost.copy + unitsOfBytes(encodedBytes(kv));
}

/** The cost of encoding or copying a response. Counting stops soon after `unitsMax`. */
export function responseCost(response: Response | CoreError, unitsMax: number): number {
  if (response instanceof CoreError) return 0;
  switch (response.kind) {
    case 'put':
      return response.prevKv === undefined ? 0 : copyCost(response.prevKv);
    case 'range':
    case 'delete-range': {
      const kvs = keysOf(response);
      let units = 0;
      for (let i = 0; i < kvs.length && units <= unitsMax; i++) units += copyCost(kvs[i]!);
      return units;
    }
    case 'txn': {
      const { responses } = response;
      let units = 0;
      for (let i = 0; i < responses.length && units <= unitsMax; i++) {
        units += Cost.copy + responseCost(responses[i]!, unitsMax - units);
      }
      return units;
    }
    default:
      return 0;
  }
}

function keysOf(response: Extract<Response, { kind: 'range' | 'delete-range' }>): readonly KeyValue[] {
  return response.kind === 'range' ? response.kvs : response.prevKvs;
}

/** Sums `encodedBytes` over the keys. */
export function* encodedBytesInSlices(kvs: readonly KeyValue[], meter: WorkMeter): Sliced<number> {
  let bytes = 0;
  for (let i = 0; i < kvs.length; i++) {
    bytes += encodedBytes(kvs[i]!);
    if (meter.spend(Cost.visit)) yield meter.nextSlice();
  }
  return bytes;
}

/** Encodes a response. The versions in it must not be pruned meanwhile. */
export function* encodeInSlices(response: TxnOperationResponse, meter: WorkMeter): Sliced<Uint8Array> {
  // Allocate once, because growing the buffer would copy everything written so far in one piece.
  const writer = new ByteWriter(yield* bytesMaxOf(response, meter));
  yield* write(writer, response, meter);
  return writer.take();
}

function* bytesMaxOf(response: TxnOperationResponse, meter: WorkMeter): Sliced<number> {
  let bytes = SLACK_BYTES;
  if (response.kind === 'txn') for (const part of response.responses) bytes += yield* bytesMaxOf(part, meter);
  else {
    const kvs = response.kind !== 'put' ? keysOf(response) : response.prevKv === undefined ? [] : [response.prevKv];
    bytes += kvs.length * SLACK_BYTES + (yield* encodedBytesInSlices(kvs, meter));
  }
  if (meter.spend(Cost.copy)) yield meter.nextSlice();
  return bytes;
}

function* write(writer: ByteWriter, response: TxnOperationResponse, meter: WorkMeter): Sliced<void> {
  if (meter.spend(Cost.copy)) yield meter.nextSlice();
  if (response.kind === 'put') {
    meter.spend(responseCost(response, 0));
    return writeKeyResponse(writer, response);
  }
  writeKeyResponseHead(writer, response);
  if (response.kind === 'txn') {
    for (const part of response.responses) yield* write(writer, part, meter);
    return;
  }
  for (const kv of keysOf(response)) {
    writeKeyValue(writer, kv);
    if (meter.spend(copyCost(kv))) yield meter.nextSlice();
  }
}

/** Decodes a response that a member encoded. Keys and values are views of `bytes`. Throws `BytesError`. */
export function* decodeInSlices(bytes: Uint8Array, meter: WorkMeter): Sliced<Response | CoreError> {
  const reader = new ByteReader(bytes);
  const kind = bytes[0];
  const hasKeys = kind === Kind.range || kind === Kind.deleteRange || kind === Kind.txn;
  const response = hasKeys ? yield* read(reader, meter) : readResponse(reader);
  reader.expectEnd();
  return response;
}

function* read(reader: ByteReader, meter: WorkMeter): Sliced<TxnOperationResponse> {
  if (meter.spend(Cost.copy)) yield meter.nextSlice();
  const kind = reader.u8();
  switch (kind) {
    case Kind.deleteRange: {
      const [revision, deleted] = [reader.uint(), reader.uint()];
      return { kind: 'delete-range', revision, deleted, prevKvs: yield* readKeys(reader, meter) };
    }
    case Kind.range: {
      const [revision, more, count] = [reader.uint(), reader.boolean(), reader.uint()];
      return { kind: 'range', revision, kvs: yield* readKeys(reader, meter), more, count };
    }
    case Kind.txn: {
      const [revision, succeeded] = [reader.uint(), reader.boolean()];
      const responses: TxnOperationResponse[] = [];
      for (let left = reader.count(); left > 0; left--) responses.push(yield* read(reader, meter));
      return { kind: 'txn', revision, succeeded, responses };
    }
    default:
      return readKeyResponse(reader, kind, 1);
  }
}

function* readKeys(reader: ByteReader, meter: WorkMeter): Sliced<KeyValue[]> {
  const kvs: KeyValue[] = [];
  for (let left = reader.count(); left > 0; left--) {
    kvs.push(readKeyValue(reader));
    if (meter.spend(Cost.copy)) yield meter.nextSlice();
  }
  return kvs;
}
