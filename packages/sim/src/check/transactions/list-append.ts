/** The list-append checker, after Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies" (VLDB 2020). */
import { AnomalyLog, describeList, type TransactionCheckResult } from './anomalies.ts';
import { type CycleEdge, classify, findCycles } from './cycles.ts';
import { DependencyGraph } from './dependency-graph.ts';
import type { ListAppendTransaction } from './history.ts';
import { inferVersionOrders, type KeyHistory } from './version-order.ts';

/** Options of {@link checkListAppend}. */
export interface ListAppendCheckOptions {
  /** `serializable` ignores the order in real time. Default: `strict-serializable`. */
  readonly consistency?: 'strict-serializable' | 'serializable' | undefined;
}

/**
 * Checks a list-append history for isolation anomalies, in time nearly linear in its size. A transaction with an
 * unknown outcome counts as committed if a read shows one of its appends.
 *
 * Throws `RangeError` if the history appends the same element to a key twice.
 *
 * @example
 * const result = checkListAppend(history);
 * if (!result.valid) throw new Error(explainAnomalies(history, result));
 */
export function checkListAppend(
  history: readonly ListAppendTransaction[],
  options: ListAppendCheckOptions = {},
): TransactionCheckResult {
  const log = new AnomalyLog();
  const keys = inferVersionOrders(history, log);
  const tookEffect = history.map(({ outcome }) => outcome === 'committed');
  for (const { order } of keys)
    for (const { transaction } of order) tookEffect[transaction] ||= history[transaction]!.outcome === 'unknown';

  const graph = new DependencyGraph(history.length);
  for (const key of keys) addDataDependencies(graph, key, tookEffect);
  if (options.consistency !== 'serializable') addRealTimeOrder(graph, history);

  for (const cycle of findCycles(graph)) {
    const explain = (): string =>
      [...cycle.map((edge) => explainEdge(edge, history, keys)), 'No serial order satisfies all of these.'].join('\n');
    const dependencies = cycle.map(({ kind, from, to }) => ({ kind, from, to }));
    log.add(
      classify(cycle),
      cycle.map(({ from }) => from),
      explain,
      dependencies,
    );
  }
  return log.result();
}

function addDataDependencies(
  graph: DependencyGraph,
  { key, appends, order, reads }: KeyHistory,
  tookEffect: readonly boolean[],
): void {
  const writers = order.map(({ transaction }) => transaction);
  const unobserved = new Set<number>();
  for (const { transaction, position } of appends.values())
    if (position === undefined && tookEffect[transaction]) unobserved.add(transaction);

  for (let next = 1; next < writers.length; next += 1) graph.add(writers[next - 1]!, writers[next]!, 'ww', key);
  if (writers.length > 0) for (const writer of unobserved) graph.add(writers.at(-1)!, writer, 'ww', key);

  const readersOfLast = new Set<number>();
  for (const { transaction, externalLength } of reads) {
    if (externalLength > 0) graph.add(writers[externalLength - 1]!, transaction, 'wr', key);
    if (externalLength < writers.length) graph.add(transaction, writers[externalLength]!, 'rw', key);
    else readersOfLast.add(transaction);
  }
  if (unobserved.size === 0 || readersOfLast.size === 0) return;

  // A reader of the last observed version precedes every unobserved append. A reader that is itself such an appender
  // cannot use the junction, which would lead back to it. Two of those already form a cycle.
  const junction = graph.addJunction();
  for (const writer of unobserved) graph.add(junction, writer, 'link');
  const updater = [...readersOfLast].find((reader) => unobserved.has(reader));
  if (updater !== undefined) for (const writer of unobserved) graph.add(updater, writer, 'rw', key);
  for (const reader of readersOfLast) graph.add(reader, unobserved.has(reader) ? updater! : junction, 'rw', key);
}

/** Adds a chain of junctions, one per commit, which leads from each commit to all transactions that began later. */
function addRealTimeOrder(graph: DependencyGraph, history: readonly ListAppendTransaction[]): void {
  const indexes = [...history.keys()];
  const byReturn = indexes
    .filter((index) => history[index]!.outcome === 'committed')
    .sort((a, b) => history[a]!.return - history[b]!.return);
  let latest: number | undefined;
  let returned = 0;
  for (const index of indexes.sort((a, b) => history[a]!.call - history[b]!.call)) {
    for (; returned < byReturn.length && history[byReturn[returned]!]!.return < history[index]!.call; returned += 1) {
      const junction = graph.addJunction();
      graph.add(byReturn[returned]!, junction, 'realtime');
      if (latest !== undefined) graph.add(latest, junction, 'link');
      latest = junction;
    }
    if (latest !== undefined) graph.add(latest, index, 'link');
  }
}

function explainEdge(
  { kind, from, to, key }: CycleEdge,
  history: readonly ListAppendTransaction[],
  keys: readonly KeyHistory[],
): string {
  const claim = `T${from} precedes T${to} (${kind}):`;
  if (kind === 'realtime') return `${claim} T${from} committed before T${to} began.`;
  const appendsOf = (index: number): string =>
    describeList(
      history[index]!.operations.flatMap((step) => (step.kind === 'append' && step.key === key ? [step.element] : [])),
    );
  if (kind === 'wr') return `${claim} T${to} read T${from}'s append of ${appendsOf(from)} to key ${key}.`;
  if (kind === 'rw') return `${claim} T${from} read key ${key} without T${to}'s append of ${appendsOf(to)}.`;
  const isObserved = keys.find((each) => each.key === key)!.order.some(({ transaction }) => transaction === to);
  const evidence = isObserved ? '' : ', since a read shows only the former';
  return `${claim} T${from} appended ${appendsOf(from)} to key ${key} before T${to} appended ${appendsOf(to)}${evidence}.`;
}
