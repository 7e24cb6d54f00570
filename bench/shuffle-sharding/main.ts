/**
 * `npm run bench -- shuffle-sharding`: prints the tables of bench/tables/shuffle-sharding.md. They show shard overlap,
 * blast radius, and how many shards fit under an overlap limit. The API calls a customer's shard a "hand".
 */
import {
  AssignedShards,
  blastRadius,
  type Deck,
  handCount,
  handsAtMost,
  overlapShares,
  type ShardWorker,
  ShuffleShards,
} from '@quorate/patterns/cells';

export interface ShuffleShardingSize {
  /** The number of shards to generate. `pairs` is the number of pairs of them to compare. */
  readonly hands: number;
  readonly pairs: number;
  /** The number of customers to assign under each overlap limit. */
  readonly customers: number;
}

const DECKS: readonly { readonly name: string; readonly deck: Deck }[] = [
  { name: '8 workers, 2 per shard', deck: { zones: [8], perZone: 2 } },
  { name: '8 workers, 4 per shard', deck: { zones: [8], perZone: 4 } },
  { name: '100 workers, 5 per shard', deck: { zones: [100], perZone: 5 } },
  { name: '3 zones of 10 workers, 1 per zone', deck: { zones: [10, 10, 10], perZone: 1 } },
  { name: '3 zones of 10 workers, 2 per zone', deck: { zones: [10, 10, 10], perZone: 2 } },
  { name: '2,048 workers, 4 per shard', deck: { zones: [2_048], perZone: 4 } },
];

const OVERLAP_LIMITS: readonly { readonly workers: number; readonly size: number; readonly overlapMax: number }[] = [
  { workers: 8, size: 2, overlapMax: 1 },
  { workers: 16, size: 4, overlapMax: 1 },
  { workers: 16, size: 4, overlapMax: 2 },
  { workers: 64, size: 4, overlapMax: 1 },
  { workers: 64, size: 4, overlapMax: 2 },
  { workers: 100, size: 5, overlapMax: 1 },
  { workers: 100, size: 5, overlapMax: 2 },
];

/** Prints the tables and returns exit status 0. */
export function benchShuffleSharding(size: ShuffleShardingSize, print: (text: string) => void): number {
  printOverlaps(size, print);
  printBlastRadius(print);
  printAssignments(size, print);
  return 0;
}

function workersOf({ zones }: Deck): ShardWorker[] {
  return zones.flatMap((workers, zone) =>
    Array.from({ length: workers }, (_, i) => ({ id: `worker-${zone}-${i}`, zone: `zone-${zone}` })),
  );
}

function printOverlaps({ hands, pairs }: ShuffleShardingSize, print: (text: string) => void): void {
  print(
    `## Overlap, calculated and measured on ${pairs.toLocaleString('en')} pairs of ${hands.toLocaleString('en')} customers`,
  );
  print('');
  print('| Configuration | Possible shards | Shared workers | Expected | Measured |');
  print('|---|---|---|---|---|');
  for (const { name, deck } of DECKS) {
    const expected = overlapShares(deck);
    const measured = measure(ShuffleShards.of(workersOf(deck), deck), hands, pairs, expected.length);
    expected.forEach((share, j) => {
      const first = j === 0 ? `${name} | ${handCount(deck).toLocaleString('en')}` : ' | ';
      print(`| ${first} | ${j} | ${percent(share)} | ${percent(measured[j]! / pairs)} |`);
    });
  }
  print('');
}

/** Counts pairs of customers by their number of shared workers. Pairs are taken at distance 1, then 2, and so on. */
function measure(shards: ShuffleShards, count: number, pairs: number, kinds: number): number[] {
  const hands = Array.from({ length: count }, (_, i) => shards.handOf(`customer-${i}`));
  const shared = new Array<number>(kinds).fill(0);
  for (let pair = 0; pair < pairs; pair++) {
    const one = hands[pair % count]!;
    const other = hands[(pair + 1 + Math.floor(pair / count)) % count]!;
    let both = 0;
    for (const worker of one) if (other.includes(worker)) both += 1;
    shared[both]! += 1;
  }
  return shared;
}

function printBlastRadius(print: (text: string) => void): void {
  print('## Blast radius when one customer takes down its shard, with 10,000 other customers');
  print('');
  print(
    '| Configuration | No sharding | Disjoint shards | Shuffle sharding | Customers down | Chance that any is down | Customers losing over half their shard |',
  );
  print('|---|---|---|---|---|---|---|');
  for (const { name, deck } of DECKS) {
    const workers = deck.zones.reduce((sum, zone) => sum + zone, 0);
    const size = deck.zones.length * deck.perZone;
    const { share, customers, any } = blastRadius(deck, 10_000);
    const half = blastRadius(deck, 10_000, Math.ceil(size / 2)).customers;
    print(
      `| ${name} | 100 % | ${percent(size / workers)} | ${percent(share)} | ${amount(customers)} | ${percent(any)} | ${amount(half)} |`,
    );
  }
  print('');
}

function printAssignments({ customers }: ShuffleShardingSize, print: (text: string) => void): void {
  print(`## Assignment with an overlap limit, for ${customers.toLocaleString('en')} customers`);
  print('');
  print('| Workers | Shard size | Overlap limit | Upper bound | Assigned | Outcome | Time per shard |');
  print('|---|---|---|---|---|---|---|');
  for (const { workers, size, overlapMax } of OVERLAP_LIMITS) {
    const assigned = new AssignedShards(workersOf({ zones: [workers], perZone: size }), { perZone: size, overlapMax });
    const started = performance.now();
    let end = 'all assigned';
    let asked = 0;
    for (; asked < customers; asked++) {
      const { kind } = assigned.assign(`customer-${asked}`);
      if (kind === 'assigned') continue;
      end = kind === 'exhausted' ? 'no shards left' : 'search limit reached';
      break;
    }
    const ms = (performance.now() - started) / Math.max(1, asked);
    const bound = handsAtMost(workers, size, overlapMax).toLocaleString('en');
    print(
      `| ${workers} | ${size} | ${overlapMax} | ${bound} | ${assigned.size.toLocaleString('en')} | ${end} | ${ms.toFixed(2)} ms |`,
    );
  }
}

function percent(part: number): string {
  if (part === 0) return '0 %';
  return part * 100 >= 0.01 ? `${(part * 100).toFixed(2)} %` : `${(part * 100).toPrecision(2)} %`;
}

function amount(customers: number): string {
  return customers >= 10 ? Math.round(customers).toLocaleString('en') : customers.toPrecision(2);
}
