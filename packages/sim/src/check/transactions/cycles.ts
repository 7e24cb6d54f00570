/** Finds and names one cycle in each strongly connected component of a dependency graph. */
import type { CycleKind, DependencyKind } from './anomalies.ts';
import type { DependencyGraph, Edge, EdgeFilter } from './dependency-graph.ts';

/** An edge between two transactions. */
export type CycleEdge = Edge & { readonly kind: DependencyKind };

/** From the most serious anomaly to the least: a cycle of fewer kinds of edge violates more isolation levels. */
const SEARCHES: readonly (readonly DependencyKind[])[] = [
  ['ww'],
  ['ww', 'wr'],
  ['ww', 'wr', 'rw'],
  ['ww', 'realtime'],
  ['ww', 'wr', 'realtime'],
  ['ww', 'wr', 'rw', 'realtime'],
];

/**
 * Bounds the search for a better example, in edges per node of the component. It keeps the check linear. It can affect
 * the name and length of the reported cycle, but never the verdict.
 */
const WORK_PER_NODE = 200;

export function findCycles(graph: DependencyGraph): CycleEdge[][] {
  if (graph.cyclicComponents(() => true).length === 0) return [];
  const cycles: CycleEdge[][] = [];
  const reported = new Set<number>();
  for (const kinds of SEARCHES) {
    const follows: EdgeFilter = ({ kind }) => kind === 'link' || kinds.includes(kind);
    for (const component of graph.cyclicComponents(follows)) {
      if (component.some((node) => reported.has(node))) continue;
      for (const node of component) reported.add(node);
      cycles.push(bestCycle(graph, component, follows));
    }
  }
  return cycles;
}

export function classify(cycle: readonly CycleEdge[]): CycleKind {
  const count = (kind: DependencyKind): number => cycle.filter((edge) => edge.kind === kind).length;
  const name = count('rw') > 1 ? 'G2-item' : count('rw') === 1 ? 'G-single' : count('wr') > 0 ? 'G1c' : 'G0';
  return count('realtime') > 0 ? `${name}-realtime` : name;
}

/** Prefers a cycle with a single anti-dependency, and then a short one. */
function bestCycle(graph: DependencyGraph, component: readonly number[], accepts: EdgeFilter): CycleEdge[] {
  const members = new Set(component);
  const follows: EdgeFilter = (edge) => members.has(edge.to) && accepts(edge);
  const edges = component.flatMap((node) => (node < graph.transactions ? graph.edges[node]!.filter(follows) : []));
  const shortest = (starts: readonly Edge[], filter: EdgeFilter): CycleEdge[] | undefined => {
    const workLimit = graph.work + WORK_PER_NODE * component.length;
    let best: CycleEdge[] | undefined;
    for (const first of starts) {
      const path = graph.shortestCycle(first, filter);
      const cycle = path && withoutJunctions(path);
      if (cycle !== undefined && (best === undefined || cycle.length < best.length)) best = cycle;
      if (best?.length === 2 || graph.work > workLimit) break;
    }
    return best;
  };
  const antiDependencies = edges.filter(({ kind }) => kind === 'rw');
  // Every edge within a component lies on a cycle, so the second search succeeds.
  return shortest(antiDependencies, (edge) => edge.kind !== 'rw' && follows(edge)) ?? shortest(edges, follows)!;
}

function withoutJunctions(path: readonly Edge[]): CycleEdge[] {
  const edges = path.filter((edge): edge is CycleEdge => edge.kind !== 'link');
  return edges.map((edge, index) => ({ ...edge, to: edges[(index + 1) % edges.length]!.from }));
}
