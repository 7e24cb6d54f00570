/**
 * Maglev hashing: nodes take turns filling a lookup table of M slots, each in its own permutation. A lookup is one
 * modulo operation. Nodes of equal weight differ by at most one slot, and a membership change affects few slots of
 * other nodes. Eisenbud et al., "Maglev: A Fast and Reliable Software Network Load Balancer", NSDI 2016, section 3.4.
 *
 * Permutations (xxHash64 of the id with seeds 0 and 1) and weights (a node takes a turn in w of w_max rounds) follow
 * Envoy, so both build the same table from the same names.
 *
 * Some keys of unchanged nodes do move: about 0.6% with M = 65,537 and 100 nodes. Use it for connections and caches,
 * not for stored data. Immutable.
 */
import type { Hash64 } from '../integrity/hash64.ts';
import { xxHash64Plain } from '../integrity/xxhash64-plain.ts';
import { hashKey } from './key-hash.ts';
import { nodesWithout, type Placement, type PlacementNode, sortedNodes, weightOf } from './nodes.ts';

export interface MaglevOptions {
  /**
   * The table size M: a prime from the number of nodes to 5,000,011. Use 100 times the number of nodes to balance
   * within 1%. Default 65,537.
   */
  readonly tableSize?: number;
}

const TABLE_SIZE_DEFAULT = 65_537;
const TABLE_SIZE_MAX = 5_000_011;
const EMPTY = 0xffff;

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/services/src/balancer/instance-pool.ts.
 */
export class Maglev implements Placement {
  /** Sorted by id. */
  readonly nodes: readonly PlacementNode[];
  readonly tableSize: number;
  /** The owner of each slot, as an index into `nodes`. */
  readonly #table: Uint16Array;

  private constructor(nodes: readonly PlacementNode[], tableSize: number) {
    this.nodes = nodes;
    this.tableSize = tableSize;
    this.#table = fill(nodes, tableSize);
  }

  /**
   * Builds the table in expected O(M · log M). Throws `RangeError` for invalid nodes (see `sortedNodes`) or an invalid
   * `tableSize`.
   */
  static of(nodes: readonly PlacementNode[], options: MaglevOptions = {}): Maglev {
    const { tableSize = TABLE_SIZE_DEFAULT } = options;
    if (!isPrime(tableSize) || tableSize > TABLE_SIZE_MAX || tableSize < nodes.length)
      throw new RangeError(
        `tableSize must be a prime from the number of nodes (${nodes.length}) to ${TABLE_SIZE_MAX}, got ${tableSize}`,
      );
    return new Maglev(sortedNodes(nodes), tableSize);
  }

  /** Returns a table with the node added, or with its weight updated. */
  with(node: PlacementNode): Maglev {
    return Maglev.of([...nodesWithout(this.nodes, node.id), node], this);
  }

  /** Returns a table without the node, or this table if it is absent. Throws `RangeError` if it is the last node. */
  without(id: string): Maglev {
    const rest = nodesWithout(this.nodes, id);
    return rest.length === this.nodes.length ? this : Maglev.of(rest, this);
  }

  ownerOf(key: string): string {
    return this.ownerOfHash(hashKey(key));
  }

  /** O(1); allocates nothing. */
  ownerOfHash(hash: number): string {
    return this.nodes[this.#table[(hash >>> 0) % this.tableSize]!]!.id;
  }

  /** The share of the table that each node has, by id. They sum to 1. */
  shares(): Map<string, number> {
    const counts = new Float64Array(this.nodes.length);
    for (const owner of this.#table) counts[owner]! += 1;
    return new Map(this.nodes.map(({ id }, i) => [id, counts[i]! / this.tableSize]));
  }
}

function fill(nodes: readonly PlacementNode[], tableSize: number): Uint16Array {
  const next = new Float64Array(nodes.length);
  const skips = new Float64Array(nodes.length);
  const hash: Hash64 = { high: 0, low: 0 };
  nodes.forEach(({ id }, i) => {
    const name = new TextEncoder().encode(id);
    xxHash64Plain(name, hash, 0);
    next[i] = remainder(hash, tableSize);
    xxHash64Plain(name, hash, 1);
    skips[i] = remainder(hash, Math.max(1, tableSize - 1)) + 1;
  });
  // Normalise the weights as Envoy does, because rounding decides which node goes first when two are due together.
  const sum = nodes.reduce((total, node) => total + weightOf(node), 0);
  const weights = Float64Array.from(nodes, (node) => weightOf(node) / sum);
  const heaviest = weights.reduce((most, weight) => Math.max(most, weight), 0);
  const due = new Float64Array(nodes.length);
  const table = new Uint16Array(tableSize).fill(EMPTY);
  let filled = 0;
  for (let round = 1; filled < tableSize; round++) {
    for (let i = 0; i < nodes.length && filled < tableSize; i++) {
      if (round * weights[i]! < due[i]!) continue;
      due[i]! += heaviest;
      let place = next[i]!;
      while (table[place] !== EMPTY) place = (place + skips[i]!) % tableSize;
      table[place] = i;
      next[i] = (place + skips[i]!) % tableSize;
      filled += 1;
    }
  }
  return table;
}

function remainder({ high, low }: Hash64, divisor: number): number {
  return ((high % divisor) * (2 ** 32 % divisor) + (low % divisor)) % divisor;
}

function isPrime(n: number): boolean {
  if (!Number.isInteger(n) || n < 2) return false;
  for (let divisor = 2; divisor * divisor <= n; divisor++) if (n % divisor === 0) return false;
  return true;
}
