/**
 * Lowers timeouts of a connection of the application, and restores them. MySQL cannot set a variable for one
 * transaction. The former values are kept here, because a proxy such as ProxySQL pins a session that has user variables.
 */
import { stateOf } from '../../../runtime/process/shared-state.ts';
import { type MysqlClient, type Query, queryOf } from '../client.ts';

/**
 * How long the server waits for a request, for the rest of one, and for the client to read a response. Within a
 * transaction, MariaDB's `idle_…` variables replace `wait_timeout` unless they are 0.
 */
export const STALL_TIMEOUTS: readonly string[] = [
  'wait_timeout',
  'net_read_timeout',
  'net_write_timeout',
  'idle_transaction_timeout',
  'idle_readonly_transaction_timeout',
  'idle_write_transaction_timeout',
];

/** How long a statement waits for the lock of a table, and for that of a row. */
export const LOCK_TIMEOUTS: readonly string[] = ['lock_wait_timeout', 'innodb_lock_wait_timeout'];

const READ = `show variables where variable_name in ('${[...STALL_TIMEOUTS, ...LOCK_TIMEOUTS].join("', '")}')`;

export class SessionTimeouts {
  /** The session's own values in seconds. They are read once for each connection. */
  #own: ReadonlyMap<string, number> | undefined;
  readonly #lowered = new Set<string>();

  static of(connection: MysqlClient): SessionTimeouts {
    return stateOf(Object(connection).connection ?? connection, SessionTimeouts);
  }

  /** Returns the assignments that lower those of `names` that are above `seconds`. */
  async lowering(query: Query, names: readonly string[], seconds: number): Promise<string[]> {
    this.#own ??= await readTimeouts(query);
    const higher = names.filter((name) => (this.#own!.get(name) ?? 0) > seconds);
    for (const name of higher) this.#lowered.add(name);
    return higher.map((name) => `${name} = ${seconds}`);
  }

  /** Returns the assignments that undo all earlier ones. If they fail, the connection must be discarded. */
  restoring(): string[] {
    const assignments = [...this.#lowered].map((name) => `${name} = ${this.#own!.get(name)}`);
    this.#lowered.clear();
    return assignments;
  }
}

async function readTimeouts(query: Query): Promise<Map<string, number>> {
  const pairs = (await query(READ)).rows.map((row) => Object.values(row));
  return new Map(pairs.map(([name, value]) => [String(name), Number(value)]));
}

export async function assign(query: Query, assignments: readonly string[]): Promise<void> {
  if (assignments.length > 0) await query(`set ${assignments.join(', ')}`);
}

/**
 * Has the server end a transaction of `MysqlTransactions` if its process stalls from now on. Call it before locking a
 * row that other processes need. The transaction restores the timeouts when it ends.
 */
export async function endIfStalled(tx: MysqlClient, idleMaxMs: number | undefined): Promise<void> {
  if (idleMaxMs === undefined) return;
  const query = queryOf(tx, 'tx');
  await assign(query, await SessionTimeouts.of(tx).lowering(query, STALL_TIMEOUTS, Math.ceil(idleMaxMs / 1000)));
}
