/**
 * Last-writer-wins register: keeps the value with the latest timestamp. Shapiro et al., "A Comprehensive Study …",
 * 2011, specification 8; Johnson and Thomas, RFC 677, 1975.
 *
 * All but one of several concurrent writes are silently lost, and a node whose clock is fast can override later writes.
 * Use a multi-value register if that matters.
 *
 * A stamp is a hybrid timestamp plus the node name, so a write is always later than the writes it has observed. If a
 * stamp is wrongly used twice, the encoded values break the tie, so replicas still converge.
 */
import { assert, wellFormedKey } from '../base/index.ts';
import { compareNodeTimestamps, hybridTimestamp, type NodeTimestamp } from '../time/index.ts';
import { compareEncoded, keptValue } from './binary.ts';
import type { Codec, Crdt } from './crdt.ts';

/** The state of a last-writer-wins register. Undefined if it was never written. */
export type LwwRegister<T> = { readonly stamp: NodeTimestamp; readonly value: T } | undefined;

export interface LwwRegisterType<T> extends Crdt<LwwRegister<T>> {
  /**
   * Returns a delta that writes `value`. Take `stamp` from this node's hybrid clock, after passing the register's
   * current stamp to the clock's `receive`.
   */
  set(value: T, stamp: NodeTimestamp): LwwRegister<T>;
  value(state: LwwRegister<T>): T | undefined;
}

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/leaderless/records/kinds.ts.
 */
export function lwwRegister<T>(codec: Codec<T>): LwwRegisterType<T> {
  const order = (a: NonNullable<LwwRegister<T>>, b: NonNullable<LwwRegister<T>>): number => {
    const byStamp = compareNodeTimestamps(a.stamp, b.stamp);
    return byStamp !== 0 ? byStamp : compareEncoded(codec, a.value, b.value);
  };
  return {
    name: 'lww-register',
    code: 4,
    empty: undefined,
    merge: (a, b) => (b === undefined || (a !== undefined && order(a, b) >= 0) ? a : b),
    equals: (a, b) => (a === undefined || b === undefined ? a === b : order(a, b) === 0),
    write: (state, writer) => {
      writer.uint(state === undefined ? 0 : 1 + state.stamp.at.logical);
      if (state === undefined) return;
      writer.time(state.stamp.at.wallMs);
      writer.name(state.stamp.node);
      codec.write(state.value, writer);
    },
    read: (reader) => {
      const head = reader.uint();
      if (head === 0) return undefined;
      const at = hybridTimestamp(reader.time(), head - 1);
      const node = reader.name();
      return { stamp: { at, node }, value: codec.read(reader) };
    },
    set: (value, stamp) => {
      assert(value !== undefined, 'cannot set undefined: it represents a register that was never written');
      // Validate the stamp, because a NaN component would break the total order.
      hybridTimestamp(stamp.at.wallMs, stamp.at.logical);
      const node = wellFormedKey(stamp.node, 'the node of a stamp');
      return { stamp: { at: stamp.at, node }, value: keptValue(codec, value) };
    },
    value: (state) => state?.value,
  };
}
