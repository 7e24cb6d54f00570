/** `npm run bench -- NAME [--short] [--runs N] [--only a,b]`: side by side with a peer that is measured in the same run. */
import { parseArgs } from 'node:util';
import { benchCore } from './core/main.ts';
import { benchEmbedded } from './embedded/main.ts';
import { benchEngines } from './engines/main.ts';
import { benchGroups } from './groups/main.ts';
import { benchMembers } from './members/main.ts';
import { benchPartitioning } from './partitioning/main.ts';
import { READY_GROUPS } from './patterns/groups.ts';
import { benchPatterns } from './patterns/main.ts';
import { benchShuffleSharding } from './shuffle-sharding/main.ts';
import { benchStore } from './store/main.ts';
import { benchTls } from './tls/main.ts';

const say = (text: string): void => {
  process.stdout.write(`${text}\n`);
};

const HELP = `npm run bench -- [NAME] [--short] [--runs N] [--only a,b] [--keys N]

  core               the consistent core beside a real etcd; the default
  embedded           data that processes hold themselves beside ioredis with a Redis on the same machine
  engines            locks, limits, an outbox and jobs on Redis and PostgreSQL beside the packages for them; needs the servers' programs
  groups             a hundred Raft groups on three nodes beside one
  members            a thousand simulated processes: who finds out that one has died, when, and how often wrongly
  partitioning       balance, movement and lookup cost of the ways to place keys
  patterns           each pattern beside the npm package for it
  ready              each ready-made form beside the npm package for it, and beside its kernel
  shuffle-sharding   how many customers share a fate
  store              shared data behind Redis's protocol beside Redis with two replicas and the same promise, and alone
  tls                clusters with certificates on every connection beside the same without, and beside etcd

  --short      a quick look
  --runs N     how often each side is measured: by default 5 times, patterns and ready 9 times
  --only a,b   patterns, ready: these groups only
  --keys N     store: how many keys there are; by default a million`;

interface Options {
  readonly name: string;
  readonly short: boolean;
  /** As asked for. */
  readonly runs: number | undefined;
  readonly only: readonly string[];
  readonly keys: number | undefined;
}

/** Undefined when there is nothing to measure: the reason has been said. */
function readOptions(): Options | undefined {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        help: { type: 'boolean', short: 'h', default: false },
        short: { type: 'boolean', default: false },
        runs: { type: 'string' },
        only: { type: 'string' },
        keys: { type: 'string' },
      },
    });
    const [name = 'core', ...more] = positionals;
    if (more.length > 0) throw new Error(`one benchmark at a time: ${positionals.join(', ')}`);
    const [runs, keys] = [countIn('--runs', values.runs), countIn('--keys', values.keys)];
    if (!values.help) return { name, short: values.short, runs, keys, only: values.only?.split(',') ?? [] };
    say(HELP);
  } catch (error) {
    say(`bench: ${(error as Error).message}\n\n${HELP}`);
    process.exitCode = 2;
  }
  return undefined;
}

function countIn(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const count = Number(text);
  if (Number.isSafeInteger(count) && count >= 1) return count;
  throw new Error(`${option} expects a whole number from 1 on, got ${text}`);
}

/** The exit status. */
async function bench({ name, short, runs: asked, only, keys }: Options): Promise<number> {
  const runs = asked ?? (short ? 1 : 5);
  switch (name) {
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
      return benchCore({ runs, ...size }, say);
    }
    case 'embedded':
      return benchEmbedded({ runs, ...(short ? { keys: 1000, forMs: 200 } : { keys: 10_000, forMs: 1000 }) }, say);
    case 'engines':
      return benchEngines(
        {
          runs,
          hasJobs: !short,
          ...(short ? { forMs: 200, messages: 50, backlog: 300 } : { forMs: 1000, messages: 1000, backlog: 5000 }),
        },
        say,
      );
    case 'groups':
      return benchGroups({ runs, seconds: short ? 2 : 5 }, say);
    case 'members':
      return benchMembers(
        short ? { sizes: [100], busy: 50, deaths: 3 } : { sizes: [10, 100, 1000], busy: 100, deaths: 5 },
        say,
      );
    case 'partitioning':
      return benchPartitioning(
        short ? { runs, keys: 100_000, nodes: [10] } : { runs, keys: 1_000_000, nodes: [10, 100] },
        say,
      );
    case 'patterns':
    case 'ready': {
      const effort = short
        ? { warmUpMs: 200, rounds: asked ?? 3, roundMs: 15 }
        : { warmUpMs: 500, rounds: asked ?? 9, roundMs: 60 };
      return benchPatterns({ effort, only, ...(name === 'ready' ? { groups: READY_GROUPS } : {}) }, say);
    }
    case 'shuffle-sharding': {
      const size = short
        ? { hands: 1_000, pairs: 50_000, customers: 300 }
        : { hands: 20_000, pairs: 1_000_000, customers: 10_000 };
      return benchShuffleSharding(size, say);
    }
    case 'store':
      return benchStore(
        short
          ? { runs, keys: keys ?? 10_000, forMs: 300, more: 0 }
          : { runs, keys: keys ?? 1_000_000, forMs: 2000, more: 4 },
        say,
      );
    case 'tls':
      return benchTls({ runs, seconds: short ? 0.3 : 2 }, say);
    default:
      say(`bench: there is no benchmark called ${name}\n\n${HELP}`);
      return 2;
  }
}

const options = readOptions();
if (options !== undefined) process.exitCode = await bench(options);
// Connections that a measured side left half open must not hold the process.
process.exit();
