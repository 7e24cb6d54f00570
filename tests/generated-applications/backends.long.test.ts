/** A few generated applications on each backend, in real time. On a SQL server, they also send inputs in transactions. */
import { describe, expect, test } from 'vitest';
import { onMysql, onPostgres, onRedis } from '../backends/contract/contract-servers.fixture.ts';
import { SQLITE } from '../backends/sqlite/contract.fixture.ts';
import { onCluster } from '../contract/cluster.fixture.ts';
import { QUEUES } from '../contract/features.fixture.ts';
import { type ContractBackend, Trial as Instances } from '../contract/trial.fixture.ts';
import { mysqlOrSkipped } from '../servers/installed.fixture.ts';
import { postgresPrograms } from '../servers/postgres-server.fixture.ts';
import { redisPrograms } from '../servers/redis-server.fixture.ts';
import { type Plan, planOf } from './plan.fixture.ts';
import { type Host, report, Trial } from './trial.fixture.ts';

const COUNT = Number(process.env['QUORATE_SEEDS'] ?? 12);

function hostOf(instances: Instances, offers: Host['offers']): Host {
  return {
    prefix: `${instances.name}-`,
    offers,
    timing: { ttlMs: 4000, pollMs: 500 },
    patienceMs: 60_000,
    now: Date.now,
    sleep: (ms) => instances.sleep(ms),
    start() {
      const instance = instances.instance();
      return {
        shared: instance.shared,
        crash() {
          instance.link = 'cut';
          return instances.close(instance);
        },
        close: () => instances.close(instance),
      };
    },
  };
}

function describeAccounting(backend: ContractBackend, offers: Host['offers'] = []): void {
  // An outbox needs an asynchronous transaction.
  const isPossible = ({ shape }: Plan): boolean => offers.length > 0 || !shape.targets.includes('outbox');
  const plans = Array.from({ length: 3 * COUNT }, (_, index) => planOf(index + 1)).filter(isPossible);
  test.concurrent.each(plans.slice(0, COUNT))('the application of seed $seed accounts for every input', (plan) =>
    backend.run(undefined, async (site) => {
      const instances = new Instances(site, QUEUES);
      const outcome = await new Trial(plan, hostOf(instances, offers)).run().finally(() => instances.end());
      expect(outcome.faults, report(plan, outcome)).toEqual([]);
    }),
  );
}

const [postgres, [mysql], [redis]] = [postgresPrograms(), mysqlOrSkipped(), redisPrograms()];
// These ports are below the ephemeral range and unused by other tests.
const cluster = await onCluster(7887);

describe.skipIf(postgres === undefined)('PostgreSQL', () =>
  describeAccounting(onPostgres(postgres!)(), ['transaction', 'sql']),
);
if (mysql !== undefined) describe('MySQL', () => describeAccounting(onMysql(mysql), ['transaction']));
describe.skipIf(redis === undefined)('Redis', () => describeAccounting(onRedis(redis!)));
describe('SQLite', () => describeAccounting(SQLITE));
describe('a Quorate cluster', () => describeAccounting(cluster));
