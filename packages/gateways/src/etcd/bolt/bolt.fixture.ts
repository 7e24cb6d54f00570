import { type BoltBucket, BoltFile } from './file-writer.ts';
import type { BoltSource } from './meta.ts';

export function fileOf(buckets: readonly BoltBucket[]): Buffer {
  const steps = BoltFile.measure(buckets);
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  const chunks: Buffer[] = [];
  for (const chunk of step.value.chunks()) if (chunk !== undefined) chunks.push(Buffer.from(chunk));
  const file = Buffer.concat(chunks);
  if (file.length !== step.value.sizeBytes)
    throw new Error(`${step.value.sizeBytes} bytes promised, ${file.length} written`);
  return file;
}

/** An in-memory file that counts how much is read, so that tests can assert a bound. */
export class MemorySource implements BoltSource {
  readonly #bytes: Buffer;
  readBytes = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get sizeBytes(): number {
    return this.#bytes.length;
  }

  read(at: number, length: number): Buffer {
    if (at < 0 || at + length > this.#bytes.length) throw new RangeError(`${length} bytes at ${at} are not there`);
    this.readBytes += length;
    return this.#bytes.subarray(at, at + length);
  }
}
