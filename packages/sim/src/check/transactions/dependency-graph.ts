/**
 * A graph of dependencies between transactions, with the searches that find cycles in it.
 *
 * Where each of m transactions precedes each of n others, the m × n edges are replaced by m + n edges through a
 * junction: a node that is not a transaction. The edge into a junction has the dependency's kind, and the edges out of
 * it are links, which every search may follow.
 */
import type { DependencyKind } from './anomalies.ts';

export interface Edge {
  readonly from: number;
  readonly to: number;
  readonly kind: DependencyKind | 'link';
  /** The key that shows the dependency. */
  readonly key: number | string | undefined;
}

export type EdgeFilter = (edge: Edge) => boolean;

export class DependencyGraph {
  /** Nodes below this number are transactions, and the others are junctions. */
  readonly transactions: number;
  readonly edges: Edge[][];
  /** The number of edges that path searches have examined. */
  work = 0;

  constructor(transactions: number) {
    this.transactions = transactions;
    this.edges = Array.from({ length: transactions }, () => []);
  }

  addJunction(): number {
    return this.edges.push([]) - 1;
  }

  add(from: number, to: number, kind: Edge['kind'], key?: number | string): void {
    if (from !== to) this.edges[from]!.push({ from, to, kind, key });
  }

  /** Returns the strongly connected components that contain a cycle. This is Tarjan's algorithm without recursion. */
  cyclicComponents(follows: EdgeFilter): number[][] {
    const size = this.edges.length;
    const finished = size + 1;
    const [discovered, low, nextEdge] = [new Int32Array(size), new Int32Array(size), new Int32Array(size)];
    const [path, open, components]: [number[], number[], number[][]] = [[], [], []];
    let count = 0;
    const enter = (node: number): void => {
      count += 1;
      discovered[node] = count;
      low[node] = count;
      path.push(node);
      open.push(node);
    };
    const leave = (node: number): void => {
      path.pop();
      if (low[node] !== discovered[node]) {
        const parent = path.at(-1)!;
        low[parent] = Math.min(low[parent]!, low[node]!);
        return;
      }
      const component = open.splice(open.lastIndexOf(node));
      for (const member of component) discovered[member] = finished;
      if (component.length > 1) components.push(component);
    };
    for (let root = 0; root < size; root += 1) {
      if (discovered[root] === 0) enter(root);
      while (path.length > 0) {
        const node = path.at(-1)!;
        const edge = this.edges[node]![nextEdge[node]!++];
        if (edge === undefined) leave(node);
        else if (!follows(edge)) continue;
        else if (discovered[edge.to] === 0) enter(edge.to);
        else low[node] = Math.min(low[node]!, discovered[edge.to]!);
      }
    }
    return components;
  }

  /** Returns the cycle with the fewest transactions that begins with `first` and continues along accepted edges. */
  shortestCycle(first: Edge, follows: EdgeFilter): Edge[] | undefined {
    const reachedBy = new Map([[first.to, first]]);
    const queue = [first.to];
    for (const start of queue) {
      // Junctions add nothing to the length, so they are expanded with the transaction that leads to them.
      const pending = [start];
      for (const node of pending) {
        for (const edge of this.edges[node]!) {
          this.work += 1;
          if (reachedBy.has(edge.to) || !follows(edge)) continue;
          reachedBy.set(edge.to, edge);
          if (edge.to === first.from) return trace(edge, first, reachedBy);
          (edge.to < this.transactions ? queue : pending).push(edge.to);
        }
      }
    }
    return undefined;
  }
}

function trace(last: Edge, first: Edge, reachedBy: ReadonlyMap<number, Edge>): Edge[] {
  const edges = [last];
  while (edges.at(-1) !== first) edges.push(reachedBy.get(edges.at(-1)!.from)!);
  return edges.reverse();
}
