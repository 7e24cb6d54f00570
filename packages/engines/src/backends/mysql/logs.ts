import type { Fence, LogStore } from '../../ports/backend.ts';
import type { Query } from './client.ts';
import { ALL, bytes, withoutSafeUpdates } from './expressions.ts';
import { checkHeld, conditionalWrite, whileHeld } from './fencing.ts';
import type { Tables } from './schema.ts';

export class MysqlLogs implements LogStore {
  readonly #query: Query;
  readonly #tables: Tables;

  constructor(query: Query, tables: Tables) {
    this.#query = query;
    this.#tables = tables;
  }

  async append(log: string, position: bigint, entry: Uint8Array, under?: Fence): Promise<boolean> {
    const { log: table } = this.#tables;
    const [held, fence] = whileHeld(this.#tables, under);
    const [name, pos] = [bytes(log), Number(position)];
    const append = `insert ignore into ${table} (name, pos, entry) select ?, ?, ? from (${held}) h
where ? = 0 or exists (select 1 from ${table} b where b.name = ? and b.pos = ? - 1)`;
    const values = [name, pos, Buffer.from(entry), ...fence, pos, name, pos];
    const isWritten = (await conditionalWrite(this.#query, append, values)).count > 0;
    if (!isWritten && under !== undefined) await checkHeld(this.#query, this.#tables, under);
    return isWritten;
  }

  async remove(log: string, under?: Fence): Promise<void> {
    const [held, fence] = whileHeld(this.#tables, under);
    const remove = `delete from ${this.#tables.log} where name = ? and exists (select 1 from (${held}) h)`;
    const { count } = await conditionalWrite(this.#query, withoutSafeUpdates(remove), [bytes(log), ...fence]);
    if (count === 0 && under !== undefined) await checkHeld(this.#query, this.#tables, under);
  }

  async read(log: string, from: bigint, limit: number): Promise<readonly Uint8Array[]> {
    const read = `select entry from ${this.#tables.log} where name = ? and pos >= ? order by pos limit ?`;
    const { rows } = await this.#query(read, [bytes(log), Number(from), Math.max(0, limit)]);
    return rows.map(({ entry }) => new Uint8Array(entry as Buffer));
  }

  async readEach(logs: readonly string[], limit: number): Promise<Uint8Array[][]> {
    if (logs.length === 0) return [];
    const read = `select name, entry from ${this.#tables.log} where name in (${logs.map(() => '?')}) and pos < ? order by name, pos ${ALL}`;
    const { rows } = await this.#query(read, [...logs.map(bytes), limit]);
    return logs.map((log) =>
      rows.filter(({ name }) => String(name) === log).map(({ entry }) => new Uint8Array(entry as Buffer)),
    );
  }
}
