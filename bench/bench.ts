/** Entry point of `npm run bench`. Most benchmarks compare Quorate with a peer measured in the same run. */

import { parseArgs } from 'node:util';
import { compareWith } from './checkout.ts';

const print = (text: string): void => {
  process.stdout.write(`${text}\n`);
};

const HELP = `npm run bench -- [NAME] [--short] [--runs N] [--only a,b] [--against DIR] [--record] [--keys N]

  actors             durable actors compared with PostgreSQL transactions, workerd and Effect Cluster
  backends           workflows, queues, streams and actors on every backend, compared with Restate and other peers
  core               a three-node Raft cluster compared with etcd (default)
  cost               allocated bytes, promises and requests per operation; needs Redis or PostgreSQL
  dashboard          every page and search of the dashboard, with a million runs and jobs; needs PostgreSQL
  embedded           the in-process store compared with ioredis and a local Redis
  engines            locks, rate limits, the outbox and cron jobs compared with npm packages; needs Redis or PostgreSQL
  groups             a hundred Raft groups on three nodes compared with one group
  import             time and memory to import the package, compared with graphile-worker, BullMQ and the drivers
  kv                 key-value transactions compared with etcd and replicated PostgreSQL
  members            failure detection time and false positives among up to 1,000 simulated members
  partitioning       balance, key movement and lookup cost of the key placement methods
  patterns           each pattern compared with its npm peers
  queue              the job queue compared with BullMQ, bee-queue, graphile-worker, pg-boss, plainjob and liteque
  in-process         each in-process function compared with its npm peers and with the pattern it wraps
  services           the proxy, mesh.fetch, DNS and health queries compared with their peers
  shuffle-sharding   shard overlap and blast radius
  store              the Redis protocol compared with a replicated and a standalone Redis
  streams            event streams compared with message-db, Emmett and Redis streams; needs a database
  tls                Quorate and etcd clusters, with and without mutual TLS
  workflows          durable workflows compared with DBOS and OpenWorkflow; needs PostgreSQL

  --short      run a smaller, quicker version
  --runs N     measurements per implementation (default: 5, or 9 for patterns and in-process)
  --only a,b   run only these groups (patterns and in-process; for store: writes, reads, restart, growth;
               for queue: redis, postgres, sqlite, cluster, drain, drain-delete, add, latency, keys, shards,
                 context, stats, and on request put, backlog, long-transaction;
               for streams: append, replay, scale, postgres, redis;
               for backends: runs, alone, after-pause, signal, late-signal, jobs, job-latency, events, event-batches,
                 event-latency, actors, small, large, loopback, 1ms, 10ms, postgres, redis, sqlite, cluster, mariadb,
                 restate, dbos, bee-queue, graphile-worker, redis-streams;
               for cost: postgres, redis, quorate, peers, and the rows of bench/cost/rows.ts, such as add, drain, run, lock;
               for import: postgres, redis, mysql, others;
               for core: writes;
               for services: proxy, fetch, dns, health;
               for workflows: throughput, alone, signal, output, chunks, children, sleeping;
               for actors: calls, peers, pauses, memory;
               for kv: bank, hot, ycsb, latency, and on request load, disk;
               for engines: redis, postgres, overhead, locks, limits, outbox, jobs)
  --against DIR  also measure Quorate in another checkout, as "baseline" (backends, cost, queue, and locks and
                 limits of engines); for a cluster, it must be built
  --record     rewrite the counts that the test of the budgets compares with (cost)
  --keys N     number of keys (store; default: 1,000,000)`;

interface Options {
  readonly name: string;
  readonly short: boolean;
  /** The value of `--runs`, or undefined for the benchmark's default. */
  readonly runs: number | undefined;
  readonly only: readonly string[];
  readonly record: boolean;
  readonly keys: number | undefined;
}

/** Parses the command line. Returns undefined after printing the help text or a usage error. */
function readOptions(): Options | undefined {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        help: { type: 'boolean', short: 'h', default: false },
        short: { type: 'boolean', default: false },
        runs: { type: 'string' },
        only: { type: 'string' },
        against: { type: 'string' },
        record: { type: 'boolean', default: false },
        keys: { type: 'string' },
      },
    });
    const [name = 'core', ...more] = positionals;
    if (more.length > 0) throw new Error(`expected one benchmark name, got ${positionals.join(', ')}`);
    const [runs, keys] = [countIn('--runs', values.runs), countIn('--keys', values.keys)];
    if (values.against !== undefined) compareWith(values.against);
    if (!values.help)
      return {
        name,
        short: values.short,
        runs,
        record: values.record,
        keys,
        only: values.only?.split(',') ?? [],
      };
    print(HELP);
  } catch (error) {
    print(`bench: ${(error as Error).message}\n\n${HELP}`);
    process.exitCode = 2;
  }
  return undefined;
}

function countIn(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const count = Number(text);
  if (Number.isSafeInteger(count) && count >= 1) return count;
  throw new Error(`${option} must be a positive integer, got ${text}`);
}

/** Runs the named benchmark and returns the exit status. Only its own modules and peers are loaded. */
async function bench({ name, short, runs: asked, only, record, keys }: Options): Promise<number> {
  const runs = asked ?? (short ? 1 : 5);
  switch (name) {
    case 'actors':
      return (await import('./actors/main.ts')).benchActors({ runs, short }, only, print);
    case 'backends':
      return (await import('./backends/main.ts')).benchBackends({ runs: asked ?? (short ? 1 : 3), short, only }, print);
    case 'core': {
      const size = short
        ? { seconds: 1, gapRounds: 1, watchers: 100, fillKeys: 10_000, pageKeys: [10_000], checkPerf: false }
        : {
            seconds: 4,
            gapRounds: 5,
            watchers: 1000,
            fillKeys: 100_000,
            pageKeys: [10_000, 100_000, 1_000_000],
            checkPerf: true,
          };
      return (await import('./core/main.ts')).benchCore({ runs, only, ...size }, print);
    }
    case 'cost':
      if (record) return (await import('./cost/budgets.ts')).recordBudgets(print);
      return (await import('./cost/main.ts')).benchCost({ short, only }, print);
    case 'dashboard':
      return (await import('./dashboard/main.ts')).benchDashboard(
        { runs, size: short ? 10_000 : 1_000_000, minutes: short ? 120 : 2880 },
        print,
      );
    case 'embedded':
      return (await import('./embedded/main.ts')).benchEmbedded(
        { runs, ...(short ? { keys: 1000, forMs: 200 } : { keys: 10_000, forMs: 1000 }) },
        print,
      );
    case 'engines':
      return (await import('./engines/main.ts')).benchEngines(
        {
          runs,
          only,
          hasJobs: !short,
          ...(short
            ? { forMs: 200, warmUpCalls: 50, messages: 50, backlog: 300 }
            : { forMs: 1000, warmUpCalls: 2000, messages: 1000, backlog: 5000 }),
        },
        print,
      );
    case 'groups':
      return (await import('./groups/main.ts')).benchGroups({ runs, seconds: short ? 2 : 5 }, print);
    case 'import':
      return (await import('./import/main.ts')).benchImport({ runs: asked ?? (short ? 1 : 11), only }, print);
    case 'kv':
      return (await import('./kv/main.ts')).benchKv({ runs, short, only }, print);
    case 'members':
      return (await import('./members/main.ts')).benchMembers(
        short ? { sizes: [100], busy: 50, deaths: 3 } : { sizes: [10, 100, 1000], busy: 100, deaths: 5 },
        print,
      );
    case 'partitioning':
      return (await import('./partitioning/main.ts')).benchPartitioning(
        short ? { runs, keys: 100_000, nodes: [10] } : { runs, keys: 1_000_000, nodes: [10, 100] },
        print,
      );
    case 'patterns':
    case 'in-process': {
      const { IN_PROCESS_GROUPS } = await import('./patterns/groups.ts');
      const effort = short
        ? { warmUpMs: 200, rounds: asked ?? 3, roundMs: 15 }
        : { warmUpMs: 500, rounds: asked ?? 9, roundMs: 60 };
      return (await import('./patterns/main.ts')).benchPatterns(
        { effort, only, ...(name === 'in-process' ? { groups: IN_PROCESS_GROUPS } : {}) },
        print,
      );
    }
    case 'services':
      return (await import('./services/main.ts')).benchServices({ runs, short }, only, print);
    case 'queue':
      return (await import('./queue/main.ts')).benchQueue({ runs, short, only }, print);
    case 'streams':
      return (await import('./streams/main.ts')).benchStreams({ runs: asked ?? (short ? 1 : 3), short, only }, print);
    case 'shuffle-sharding': {
      const size = short
        ? { hands: 1_000, pairs: 50_000, customers: 300 }
        : { hands: 20_000, pairs: 1_000_000, customers: 10_000 };
      return (await import('./shuffle-sharding/main.ts')).benchShuffleSharding(size, print);
    }
    case 'store':
      return (await import('./store/main.ts')).benchStore(
        short
          ? { runs, keys: keys ?? 10_000, forMs: 300, more: 0, only }
          : { runs, keys: keys ?? 1_000_000, forMs: 2000, more: 4, only },
        print,
      );
    case 'tls':
      return (await import('./tls/main.ts')).benchTls({ runs, seconds: short ? 0.3 : 2 }, print);
    case 'workflows':
      return (await import('./workflows/main.ts')).benchWorkflows(
        { runs: asked ?? (short ? 1 : 3), short, only },
        print,
      );
    default:
      print(`bench: unknown benchmark ${name}\n\n${HELP}`);
      return 2;
  }
}

const options = readOptions();
if (options !== undefined) process.exitCode = await bench(options);
// Exit explicitly, because a measured client may have left half-open connections that keep the event loop alive.
process.exit();
