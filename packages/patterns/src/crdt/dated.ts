import type { Codec } from './crdt.ts';

/** A value with its writer's wall-clock time. The time is used only to choose among concurrent writes. */
export interface Dated<T> {
  readonly atMs: number;
  readonly value: T;
}

export function dated<T>(codec: Codec<T>): Codec<Dated<T>> {
  const { keep } = codec;
  return {
    write: ({ atMs, value }, writer) => {
      writer.time(atMs);
      codec.write(value, writer);
    },
    read: (reader) => ({ atMs: reader.time(), value: codec.read(reader) }),
    ...(keep === undefined ? {} : { keep: ({ atMs, value }: Dated<T>) => ({ atMs, value: keep(value) }) }),
  };
}

/** Returns the values, newest first. Ties keep the register's order, which is the same on every replica. */
export function latestFirst<T>(written: readonly Dated<T>[]): T[] {
  // Fast path: there are rarely concurrent writes.
  if (written.length === 1) return [written[0]!.value];
  return [...written].sort((a, b) => b.atMs - a.atMs).map(({ value }) => value);
}
