/**
 * Stores values in shared slabs, because a typed array per value costs over a hundred bytes.
 *
 * A value that arrives in a large buffer stays there, and the buffer is adopted as a slab. The log holds the same bytes
 * anyway, and touching fresh memory is expensive. If values make up less than half of an adopted buffer, they are
 * copied out when the next one arrives, so that they do not pin it. Small values are always copied.
 *
 * A slab is freed when its last value is dropped. A mostly empty slab is evacuated into the current one.
 */
import { assert } from '@quorate/patterns/base';

const SLAB_BYTES = 256 * 1024;
/** A larger copied value gets a slab of its own. */
const SHARED_VALUE_BYTES_MAX = 16 * 1024;
/** Smaller values are copied, because the log entry around them would be mostly overhead. */
const ADOPTED_VALUE_BYTES_MIN = 128;
/** Smaller buffers are not worth adopting. */
const ADOPTED_BUFFER_BYTES_MIN = 16 * 1024;

/** The `length` bytes of `bytes` from `start`. */
export interface ByteSpan {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly length: number;
}

export function spanOf(bytes: Uint8Array): ByteSpan {
  return { bytes, start: 0, length: bytes.length };
}

export interface Slab {
  readonly bytes: Uint8Array;
  used: number;
  /** The bytes of values that are still in use. */
  live: number;
  /**
   * Every value ever placed here, including dropped ones. Empty values are left out, so the slab's size bounds this
   * list.
   */
  readonly tenants: ValueOwner[];
}

/** The owner of a value. The arena moves the value by updating `slab` and `start`. */
export interface ValueOwner {
  slab: Slab;
  start: number;
  readonly length: number;
  readonly dropped: boolean;
}

function slabOf(bytes: Uint8Array): Slab {
  return { bytes, used: 0, live: 0, tenants: [] };
}

const EMPTY: Slab = slabOf(new Uint8Array(0));

export class ValueArena {
  /** The slab that receives copied values. */
  #current: Slab = EMPTY;
  /** The slab over the buffer that values currently arrive in. */
  #adopted: Slab = EMPTY;
  #slabBytes = 0;
  #placedAt = 0;

  /** The total size of all slabs, including unused space. */
  get slabBytes(): number {
    return this.#slabBytes;
  }

  /** The offset in its slab of the value stored last. */
  get placedAt(): number {
    return this.#placedAt;
  }

  /**
   * Stores a value and returns its slab; call `settle` with its owner next. The value's buffer must not be modified
   * afterwards.
   */
  store(value: ByteSpan): Slab {
    const { bytes, start, length } = value;
    if (length < ADOPTED_VALUE_BYTES_MIN) return this.#copy(bytes, start, length);
    const { buffer } = bytes;
    if (buffer !== this.#adopted.bytes.buffer) {
      if (buffer.byteLength < ADOPTED_BUFFER_BYTES_MIN) return this.#copy(bytes, start, length);
      this.#adopt(buffer);
    }
    this.#adopted.live += length;
    this.#placedAt = bytes.byteOffset + start;
    return this.#adopted;
  }

  settle(tenant: ValueOwner): void {
    if (tenant.length > 0) tenant.slab.tenants.push(tenant);
  }

  /** Frees a value. `tenant.dropped` must already be true. */
  drop(tenant: ValueOwner): void {
    assert(tenant.dropped, 'a value must be marked as dropped before it is freed');
    const { slab } = tenant;
    if (slab === EMPTY) return;
    slab.live -= tenant.length;
    if (slab !== this.#current && slab !== this.#adopted) this.#reclaim(slab, 1 / 4);
  }

  #copy(bytes: Uint8Array, start: number, length: number): Slab {
    const slab = length === 0 ? EMPTY : this.#slabFor(length);
    this.#placedAt = slab.used;
    if (length > 0) slab.bytes.set(length === bytes.length ? bytes : bytes.subarray(start, start + length), slab.used);
    slab.used += length;
    slab.live += length;
    return slab;
  }

  #adopt(buffer: ArrayBufferLike): void {
    const last = this.#adopted;
    this.#adopted = slabOf(new Uint8Array(buffer));
    this.#slabBytes += buffer.byteLength;
    this.#reclaim(last, 1 / 2);
  }

  #slabFor(length: number): Slab {
    if (length > SHARED_VALUE_BYTES_MAX) {
      this.#slabBytes += length;
      return slabOf(new Uint8Array(length));
    }
    if (this.#current.bytes.length - this.#current.used < length) {
      const full = this.#current;
      this.#current = slabOf(new Uint8Array(SLAB_BYTES));
      this.#slabBytes += SLAB_BYTES;
      // Its values may have been dropped while it was the current slab.
      this.#reclaim(full, 1 / 4);
    }
    return this.#current;
  }

  /** Frees an empty slab, and evacuates one whose live fraction is below `share`. */
  #reclaim(slab: Slab, share: number): void {
    if (slab.live === 0) this.#slabBytes -= slab.bytes.length;
    else if (slab.live < slab.bytes.length * share) this.#evacuate(slab);
  }

  #evacuate(slab: Slab): void {
    for (const tenant of slab.tenants) {
      if (tenant.dropped) continue;
      const target = this.#copy(slab.bytes, tenant.start, tenant.length);
      tenant.slab = target;
      tenant.start = this.#placedAt;
      target.tenants.push(tenant);
    }
    slab.live = 0;
    this.#slabBytes -= slab.bytes.length;
  }
}
