/**
 * Refuses servers that speak the protocol of PostgreSQL or MySQL, but lack the locks and the order that Quorate needs.
 */
import { EngineError } from '../../runtime/errors/engine-error.ts';

type Protocol = 'PostgreSQL' | 'MySQL';

const ANALYTICAL = 'it does not have the row locks that claims and leases need';

/** The name, how the server describes itself, and what would go wrong. */
const UNSUPPORTED: Readonly<Record<Protocol, readonly (readonly [string, RegExp, string])[]>> = {
  PostgreSQL: [
    [
      'YugabyteDB',
      /-YB-|yugabyte/i,
      'its sequences are cached per connection, which would reorder events and messages',
    ],
    ['CockroachDB', /cockroach/i, 'it rejects the statements that acquire locks and claim jobs'],
    ['Greenplum', /greenplum|cloudberry/i, ANALYTICAL],
    ['Redshift', /redshift/i, ANALYTICAL],
    ['Materialize', /materialize/i, ANALYTICAL],
    ['RisingWave', /risingwave/i, ANALYTICAL],
    ['CrateDB', /cratedb/i, ANALYTICAL],
  ],
  MySQL: [
    ['TiDB', /tidb/i, 'it ignores shared locks and skip locked, so two processes could run the same work'],
    ['OceanBase', /oceanbase/i, "it does not have InnoDB's locks, so two processes could run the same work"],
    ['Vitess', /vitess|planetscale/i, "it rejects the statements that end Quorate's transactions"],
    ['SingleStore', /singlestore|memsql/i, ANALYTICAL],
    ['Dolt', /\bdolt\b/i, ANALYTICAL],
    ['Doris', /\bdoris\b|starrocks/i, ANALYTICAL],
  ],
};

/** @param description The server's version, and its comment if it has one. */
export function refuseIncompatible(protocol: Protocol, description: string): void {
  const found = UNSUPPORTED[protocol].find(([, pattern]) => pattern.test(description));
  if (found === undefined) return;
  const [name, , reason] = found;
  const message = `${name} is not supported, because ${reason}: keep Quorate's tables on a ${protocol} server, or use another backend`;
  throw new EngineError('unsupported', message, { outcome: 'not-applied' });
}
