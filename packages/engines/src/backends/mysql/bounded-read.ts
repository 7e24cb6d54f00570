import { countFitting } from '../../ports/outbox-store.ts';

type Row = Readonly<Record<string, unknown>>;

/**
 * Reads up to `limit` rows whose bodies fit into `sizeMax` bytes. Small bodies are returned by the first read. If there
 * are larger ones, it yields their sizes for a second read.
 *
 * @param read Selects the caller's columns and `columns`, which define `body`, from the first rows.
 */
export async function readFitting(
  read: (columns: string, limit: number) => Promise<readonly Row[]>,
  limit: number,
  sizeMax: number,
): Promise<{ readonly rows: readonly Row[]; readonly isCut: boolean }> {
  const share = Math.floor(sizeMax / Math.max(1, limit));
  const seen = await read(`length(body) as size, if(length(body) <= ${share}, body, null) as body`, limit);
  const sizes = seen.map(({ size }) => Number(size));
  if (sizes.every((size) => size <= share)) return { rows: seen, isCut: false };
  const count = countFitting(sizes, sizeMax);
  return { rows: await read('body', count), isCut: count < sizes.length };
}
