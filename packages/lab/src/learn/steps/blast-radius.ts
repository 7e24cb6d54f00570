import { CellRouter, CellTable, ShuffleShards } from '@quorate/patterns/cells';
import type { Bar, InstantExperiment } from '../experiment.ts';

const SERVERS = Array.from({ length: 24 }, (_, i) => `server-${i}`);
const TENANTS = Array.from({ length: 2000 }, (_, i) => `tenant-${i}`);
const POISON_TENANT = 'poison';
/** The possible numbers of servers in a cell or a shard. Each divides the fleet evenly. */
const SIZES = [2, 3, 4, 6, 8, 12];
const BUCKETS = 1200;

/** Returns the servers that a tenant's requests may reach. */
type Layout = (tenant: string) => readonly string[];

const sharedFleet: Layout = () => SERVERS;

function cells(size: number): Layout {
  const cellCount = SERVERS.length / size;
  const router = new CellRouter(CellTable.of(Array.from({ length: BUCKETS }, (_, bucket) => `${bucket % cellCount}`)));
  return (tenant) => {
    const first = Number(router.route(tenant).cell) * size;
    return SERVERS.slice(first, first + size);
  };
}

function shuffleShards(size: number): Layout {
  const shards = ShuffleShards.of(
    SERVERS.map((id) => ({ id })),
    { perZone: size },
  );
  return (tenant) => shards.handOf(tenant);
}

/** The poison tenant's retries crash all its servers. Other tenants retry too, so one live server is enough. */
function harmedByPoison(serversOf: Layout): number {
  const crashed = new Set(serversOf(POISON_TENANT));
  return TENANTS.filter((tenant) => serversOf(tenant).every((server) => crashed.has(server))).length;
}

/** The release reaches one cell's worth of servers. Nobody retries a wrong answer, so one bad server is enough. */
function harmedByRelease(serversOf: Layout, size: number): number {
  const upgraded = new Set(SERVERS.slice(0, size));
  return TENANTS.filter((tenant) => serversOf(tenant).some((server) => upgraded.has(server))).length;
}

function percent(tenants: number): string {
  const share = (100 * tenants) / TENANTS.length;
  return `${share > 0 && share < 1 ? share.toFixed(2) : Math.round(share)} %`;
}

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'Twenty-four servers serve 2,000 tenants. A new tenant’s requests crash every server that they reach, and it keeps retrying. In a shared fleet, everyone goes down. Split into six cells of four servers, one tenant in six goes down. With shuffle sharding, each tenant gets its own random set of four servers.',
  question: {
    text: 'With shuffle sharding, how many tenants lose all their servers?',
    answers: ['About half', 'One in six, as with cells', 'Almost none'],
  },
  controls: [
    { kind: 'choice', label: 'Failure', options: ['A poison tenant', 'A bad deployment'], start: 0 },
    {
      kind: 'range',
      label: 'Each cell or shard has',
      min: 0,
      max: SIZES.length - 1,
      step: 1,
      start: SIZES.indexOf(4),
      text: (value) => `${SIZES[value]} servers`,
    },
  ],
  hint: 'Does shuffle sharding also win if a new release returns wrong answers?',
  run(failure, sizeIndex) {
    const size = SIZES[sizeIndex!]!;
    const isPoison = failure === 0;
    const harmed = (layout: Layout): number => (isPoison ? harmedByPoison(layout) : harmedByRelease(layout, size));
    const [inFleet, inCells, inShards] = [harmed(sharedFleet), harmed(cells(size)), harmed(shuffleShards(size))];
    const bar = (name: string, amount: number): Bar => ({
      name,
      amount,
      text: `${amount.toLocaleString('en')} ${amount === 1 ? 'tenant' : 'tenants'}`,
      look: amount === Math.min(inCells, inShards) ? 'good' : amount === inFleet ? 'bad' : 'soft',
    });
    const event = isPoison ? 'The poison tenant takes down' : `A bad release on ${size} servers gives wrong answers to`;
    return {
      summary: `${event} ${percent(inFleet)} of the tenants in a shared fleet, ${percent(inCells)} with ${SERVERS.length / size} cells, and ${percent(inShards)} with shuffle sharding.`,
      figures: [
        [percent(inFleet), 'harmed in a shared fleet'],
        [percent(inCells), 'with cells'],
        [percent(inShards), 'with shuffle sharding'],
      ],
      answer: inShards > 2 * inCells ? 0 : inShards > inCells / 2 ? 1 : 2,
      picture: {
        kind: 'bars',
        bars: [bar('shared fleet', inFleet), bar('cells', inCells), bar('shuffle sharding', inShards)],
      },
    };
  },
  why: 'There are 10,626 ways to choose four of 24 servers, so hardly anyone shares all four with the poison tenant. Many share one, and retry on another. That overlap backfires when a server returns wrong answers, which nobody retries. Cells do not overlap, so deploying to one cell at a time confines a bad release to that cell’s tenants.',
  sources: [
    { name: 'CellRouter', path: 'packages/patterns/src/cells/cell-router.ts' },
    { name: 'CellTable', path: 'packages/patterns/src/cells/cell-table.ts' },
    { name: 'ShuffleShards', path: 'packages/patterns/src/cells/shuffle-shards.ts' },
  ],
};
