import type { Fence, LogStore } from '../../ports/backend.ts';
import type { Query } from './client.ts';
import { bytesOf, hexOf, isNull } from './driver/rows.ts';
import { checkFence, fenceParams, whileHeld } from './fencing.ts';
import type { Tables } from './schema.ts';

export class PostgresLogs implements LogStore {
  readonly #query: Query;
  readonly #append: string;
  readonly #read: string;
  readonly #readEach: string;
  readonly #remove: string;

  constructor(query: Query, tables: Tables) {
    const { log } = tables;
    this.#query = query;
    this.#append = `with ${whileHeld(tables, 4)}, written as (
  insert into ${log} (log, pos, entry) select $1, $2::bigint, decode($3::text, 'hex') from may
  where $2::bigint = 0 or exists (select from ${log} where log = $1 and pos = $2::bigint - 1)
  on conflict do nothing returning pos)
select exists (select from may) as may, (select 1 from written) as done`;
    this.#remove = `with ${whileHeld(tables, 2)}, removed as (delete from ${log} where log = $1 and exists (select from may))
select exists (select from may) as may`;
    this.#read = `select entry from ${log} where log = $1 and pos >= $2::bigint order by pos limit $3::bigint`;
    this.#readEach = `select n::text as n, entry from json_array_elements_text($1::text::json) with ordinality given (wanted, n),
  lateral (select pos, entry from ${log} where log = wanted order by pos limit $2::bigint) found order by pos`;
  }

  async append(log: string, position: bigint, entry: Uint8Array, under?: Fence): Promise<boolean> {
    const rows = await this.#query(this.#append, [log, String(position), hexOf(entry), ...fenceParams(under)]);
    return !isNull(checkFence(rows, under)['done']);
  }

  async remove(log: string, under?: Fence): Promise<void> {
    checkFence(await this.#query(this.#remove, [log, ...fenceParams(under)]), under);
  }

  async read(log: string, from: bigint, limit: number): Promise<readonly Uint8Array[]> {
    const rows = await this.#query(this.#read, [log, String(from), limit]);
    return rows.map(({ entry }) => bytesOf(entry));
  }

  async readEach(logs: readonly string[], limit: number): Promise<Uint8Array[][]> {
    const found = logs.map((): Uint8Array[] => []);
    for (const { n, entry } of await this.#query(this.#readEach, [JSON.stringify(logs), limit]))
      found[Number(n) - 1]!.push(bytesOf(entry));
    return found;
  }
}
