import { STREAM_HEADER, STREAM_READ_MAX_BYTES, type StreamStore } from '../../ports/stream-store.ts';

/** Implements `exchange` with a store's other methods. In a simulation, no other request comes between them. */
export const exchangeOn =
  (store: Pick<StreamStore, 'number' | 'load' | 'swap' | 'read'>): NonNullable<StreamStore['exchange']> =>
  async (stream, { numbering, headerVersion, writes, wakes, selections }) => {
    if (numbering !== undefined) await store.number!(stream, numbering, []);
    const [header] = (await store.load(stream, [{ set: STREAM_HEADER }])).records;
    const applied = (header?.version ?? 0) === headerVersion ? await store.swap(stream, writes, wakes) : [];
    const results = writes.map(({ thenRead }, at) =>
      applied[at] && thenRead ? store.read(stream, [thenRead], STREAM_READ_MAX_BYTES) : applied[at] === true,
    );
    return { results: await Promise.all(results), state: await store.load(stream, selections, true) };
  };
