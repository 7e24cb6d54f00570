import type { Query } from './client.ts';

export interface Settings {
  readonly packetMaxBytes: number;
  /** Whether the server has MariaDB's `innodb_snapshot_isolation`, whatever its value. */
  readonly hasSnapshotIsolation: boolean;
  /** Whether the server runs a block of statements as one, as MariaDB does. */
  readonly hasBlocks: boolean;
}

const NAMES = `('max_allowed_packet', 'innodb_snapshot_isolation', 'version')`;

/** The settings that decide how statements are written. They are read when they are first needed. */
export class ServerSettings {
  /** Undefined until the first read has succeeded. */
  known: Settings | undefined;

  /** @param query In a transaction, its own. The pool may have no other connection, and this takes no snapshot. */
  async read(query: Query): Promise<Settings> {
    if (this.known !== undefined) return this.known;
    const { rows } = await query(`show variables where variable_name in ${NAMES}`);
    const values = new Map(rows.map((row) => Object.values(row).map(String) as [string, string]));
    this.known = {
      packetMaxBytes: Number(values.get('max_allowed_packet') ?? Number.POSITIVE_INFINITY),
      hasSnapshotIsolation: values.has('innodb_snapshot_isolation'),
      hasBlocks: values.get('version')?.includes('MariaDB') === true,
    };
    return this.known;
  }
}

const SET_STATEMENT = '/*M! set statement ';

/**
 * Lets a statement lock a row that has changed since its transaction's snapshot. MariaDB's snapshot isolation would
 * roll the application's transaction back for that.
 */
export function withLatestRows(sql: string, { hasSnapshotIsolation }: Settings): string {
  return hasSnapshotIsolation ? withSetting(sql, 'innodb_snapshot_isolation = 0') : sql;
}

/** Changes a variable for one statement on MariaDB. */
export function withSetting(sql: string, assignment: string): string {
  const setting = SET_STATEMENT + assignment;
  return sql.startsWith(SET_STATEMENT) ? `${setting}, ${sql.slice(SET_STATEMENT.length)}` : `${setting} for */ ${sql}`;
}
