/**
 * Leases in MySQL 8 and MariaDB 10.6 or later. These details matter:
 * - A lease has rows in two tables. Guarded transactions lock its fence row. Renewals must not wait for those, so they
 *   write only the lease row.
 * - `limit 1` keeps a `skip locked` subquery from being merged into the outer statement, which would wait for locks.
 * - `last_insert_id(…)` returns the value that a statement wrote, because there is no `returning`.
 */
import type { AcquireRequest, AcquireResult, HeldLease, LeaseStore } from '../../ports/backend.ts';
import type { LeaseConnection } from '../sql/lease-connection.ts';
import { describeExhaustion, saturatingRequests } from '../sql/pool.ts';
import type { Lane } from '../sql/reserved-connection.ts';
import { SCAN_NAMES, UNUSED_MS, UnusedNames } from '../sql/unused-names.ts';
import { type MysqlClient, type Query, returnedId } from './client.ts';
import { ALL, BY_KEY, bytes, microseconds, NEXT_VERSION, NOW, rangeOf, withoutSafeUpdates } from './expressions.ts';
import type { Tables } from './schema.ts';

/** The name of the fence row whose token is the lower bound for new names. It is not valid UTF-8. */
const FLOOR = Buffer.of(0xff);

/** If a free lease is still locked after this many retries, another process is acquiring or guarding it. */
const RACES_MAX = 4;

/**
 * An expiry that never moves backwards. `NOW` is the statement's start time, and a statement that waited for a table
 * lock can run after its own retry, whose response the holder relies on.
 */
const extended = (until: string): string => `greatest(${until} + 1, ${NOW} + ?)`;

export class MysqlLeases implements LeaseStore {
  readonly maxConcurrentAcquires: number;
  readonly #client: MysqlClient;
  readonly #connection: LeaseConnection<MysqlClient>;
  readonly #query: Query;
  readonly #renewalQuery: Query;
  readonly #tables: Tables;
  readonly #unused = new UnusedNames((after) => this.#removeUnused(after));

  constructor(
    client: MysqlClient,
    connection: LeaseConnection<MysqlClient>,
    queryIn: (lane: Lane) => Query,
    tables: Tables,
  ) {
    this.maxConcurrentAcquires = saturatingRequests(client);
    this.#client = client;
    this.#connection = connection;
    this.#query = queryIn('lease');
    this.#renewalQuery = queryIn('renewal');
    this.#tables = tables;
  }

  get unavailableReason(): string | undefined {
    return describeExhaustion(this.#client);
  }

  acquire(request: AcquireRequest): Promise<AcquireResult> {
    return this.#connection.acquire(request, () => this.#acquire(request));
  }

  async #acquire({ name, attempt, ttlMs, waits }: AcquireRequest): Promise<AcquireResult> {
    const { lease, fence } = this.#tables;
    const [key, owner] = [bytes(name), bytes(attempt)];
    // An attempt that already holds the lease has lost the response, and gets the same token again.
    const token = `if(s.owner = ? and s.until >= ${NOW}, last_insert_id(s.token), ${NEXT_VERSION('s.token')})`;
    const acquire = `update (
  select f.name, f.token, l.owner, l.until from ${fence} f join ${lease} l on l.name = f.name
  where f.name = ? and (l.until < ${NOW} or l.owner = ?) limit 1 for update skip locked
) s join ${fence} f on f.name = s.name join ${lease} l on l.name = s.name
set f.token = ${token}, l.token = ${token}, l.owner = ?, l.until = ${extended('s.until')}`;
    // The join matters, because a failover can lose the first of the two inserts.
    const inspect = `select l.token, l.until - ${NOW} as time_left from ${lease} l join ${fence} f on f.name = l.name where l.name = ?`;
    const values = [key, owner, owner, owner, owner, microseconds(ttlMs)];
    for (let hasCreated = false, races = 0; ;) {
      const { count, id } = await this.#query(acquire, values);
      if (count > 0) return { kind: 'taken', token: returnedId(id, `${lease} and ${fence}`) };
      const [row] = (await this.#query(inspect, [key])).rows;
      if (row === undefined && !hasCreated) {
        await this.#createRows(name);
        hasCreated = true;
        continue;
      }
      const { token: holder = 0, time_left: left = 0 } = row ?? {};
      // The lease is free. If two callers each found one of its rows locked by the other, they must not both give up.
      if (Number(left) < 0 && !waits && races++ < RACES_MAX) continue;
      return { kind: 'busy', retryAfterMs: Math.max(0, Number(left) / 1000), holder: BigInt(holder as number) };
    }
  }

  async #createRows(name: string): Promise<void> {
    const { lease, fence } = this.#tables;
    const key = bytes(name);
    // Reading the floor within the insert would lock the gap into which other processes insert their names.
    const { rows } = await this.#query(`select token from ${fence} where name = ?`, [FLOOR]);
    const floor = Number(rows[0]?.['token'] ?? 0);
    await this.#query(`insert ignore into ${fence} (name, token) values (?, greatest(${NOW}, ?))`, [key, floor]);
    await this.#query(`insert ignore into ${lease} (name, owner, token, until) values (?, null, 0, 0)`, [key]);
    this.#unused.added(name);
  }

  renew(name: string, token: bigint, ttlMs: number, mayShorten: boolean = true, attempt?: string): Promise<boolean> {
    const renew = `update ${this.#tables.lease} set until = ${mayShorten ? `${NOW} + ?` : extended('until')}
where name = ? and token = ? and owner is not null and until > ${NOW}`;
    const values = [microseconds(ttlMs), bytes(name), Number(token)];
    return this.#connection.renew(attempt, ttlMs, async () => (await this.#renewalQuery(renew, values)).count > 0);
  }

  release(name: string, attempt: string): Promise<boolean> {
    const release = `update ${this.#tables.lease} set until = 0, owner = null where name = ? and owner = ?`;
    return this.#connection.release(attempt, async () => {
      const wasHeld = (await this.#query(release, [bytes(name), bytes(attempt)])).count > 0;
      await this.#unused.tidy();
      return wasHeld;
    });
  }

  async held(prefix: string): Promise<readonly HeldLease[]> {
    const list = `select name, token, until - ${NOW} as time_left from ${this.#tables.lease}
where name >= ? and name < ? and owner is not null and until > ${NOW} order by name ${ALL}`;
    const { rows } = await this.#query(list, rangeOf(prefix));
    return rows.map(({ name, token, time_left }) => ({
      name: String(name),
      token: BigInt(token as number),
      // A token is the time of the grant in microseconds.
      since: Math.floor(Number(token) / 1000),
      leftMs: Number(time_left) / 1000,
    }));
  }

  async #removeUnused(after: string): Promise<string | undefined> {
    const { lease, fence } = this.#tables;
    const scan = `select max(name) as last, count(*) as found, ${NOW} - ? as since
from (select name from ${lease} where name > ? order by name limit ?) l`;
    const { rows } = await this.#query(scan, [microseconds(UNUSED_MS), bytes(after), SCAN_NAMES]);
    const { last, found, since } = rows[0]!;
    if (last === null || last === undefined) return undefined;
    // This read takes no locks, because a range lock would block renewals and new names.
    const unused = `select f.name from ${fence} f join ${lease} l on l.name = f.name
where l.name > ? and l.name <= ? and f.token < ? and l.until < ? ${ALL}`;
    const names = (await this.#query(unused, [bytes(after), last, since, since])).rows.map(({ name }) => name);
    if (names.length > 0) await this.#remove(names, since);
    return Number(found) < SCAN_NAMES ? undefined : String(last);
  }

  async #remove(names: readonly unknown[], since: unknown): Promise<void> {
    const { lease, fence } = this.#tables;
    // The floor is raised first, so that a process that no longer finds a name does find the new floor.
    const raise = `insert into ${fence} (name, token) values (?, ?) on duplicate key update token = greatest(token, ?)`;
    await this.#query(raise, [FLOOR, since, since]);
    // The targets have no aliases, which the server would resolve in the current database. There may be none.
    const remove = `delete ${fence}, ${lease} from (
  select f.name from ${fence} f ${BY_KEY} straight_join ${lease} l ${BY_KEY} on l.name = f.name
  where f.name in (${names.map(() => '?')}) and f.token < ? and l.until < ? limit ? for update skip locked
) s straight_join ${fence} ${BY_KEY} on ${fence}.name = s.name straight_join ${lease} ${BY_KEY} on ${lease}.name = s.name`;
    await this.#query(withoutSafeUpdates(remove), [...names, since, since, SCAN_NAMES]);
  }
}
