/**
 * Recovers the order of each key's versions from a list-append history, and reports the anomalies that need no cycle.
 *
 * Lists only grow and their elements are unique. The longest read of a key is therefore its version order, and every
 * other read must be a prefix of it. Committed appends that no read shows come after that list, in an unknown order.
 */
import { type AnomalyLog, describeList } from './anomalies.ts';
import type { ListAppendTransaction } from './history.ts';

type Element = number | string;

export interface Append {
  readonly transaction: number;
  readonly element: Element;
  /** The same transaction's previous append to the key. */
  readonly previous: Append | undefined;
  /** Whether this is the transaction's last append to the key. */
  isFinal: boolean;
  /** The index in the version order, if a read shows the element. */
  position: number | undefined;
}

export interface Read {
  readonly transaction: number;
  readonly list: readonly Element[];
  /** The length of the list without the transaction's own appends. */
  readonly externalLength: number;
}

export interface KeyHistory {
  readonly key: number | string;
  readonly appends: Map<Element, Append>;
  /** The reads of committed transactions that agree with `order`. */
  reads: Read[];
  /** The appends in the longest read. It is empty if that read contains impossible elements. */
  order: Append[];
}

/** Throws `RangeError` if the history appends an element to a key twice. */
export function inferVersionOrders(history: readonly ListAppendTransaction[], log: AnomalyLog): KeyHistory[] {
  const keys = new Map<number | string, KeyHistory>();
  for (const [index, transaction] of history.entries()) collect(index, transaction, keys, log);
  for (const key of keys.values()) {
    if (key.reads.length === 0) continue;
    const longest = key.reads.reduce((best, read) => (read.list.length > best.list.length ? read : best));
    const order = resolve(key, longest, history, log);
    key.order = order ?? [];
    key.reads = order === undefined ? [] : key.reads.filter((read) => isPrefix(key, read, longest, log));
    checkReads(key, log);
  }
  return [...keys.values()];
}

/** What a transaction knows about a key from its own earlier steps. */
interface OwnView {
  lastAppend: Append | undefined;
  readonly appended: Element[];
  firstRead: Read | undefined;
}

function collect(
  index: number,
  { operations, outcome }: ListAppendTransaction,
  keys: Map<number | string, KeyHistory>,
  log: AnomalyLog,
): void {
  const views = new Map<number | string, OwnView>();
  for (const step of operations) {
    const key = keys.getOrInsertComputed(step.key, () => ({ key: step.key, appends: new Map(), reads: [], order: [] }));
    const view = views.get(step.key) ?? { lastAppend: undefined, appended: [], firstRead: undefined };
    views.set(step.key, view);
    if (step.kind === 'append') addAppend(key, view, index, step.element);
    else if (outcome === 'committed' && step.list !== undefined) addRead(key, view, index, step.list, log);
  }
}

function addAppend(key: KeyHistory, view: OwnView, transaction: number, element: Element): void {
  if (key.appends.has(element))
    throw new RangeError(`${element} is appended to key ${key.key} twice; the elements of a key must be unique`);
  if (view.lastAppend !== undefined) view.lastAppend.isFinal = false;
  view.lastAppend = { transaction, element, previous: view.lastAppend, isFinal: true, position: undefined };
  view.appended.push(element);
  key.appends.set(element, view.lastAppend);
}

function addRead(key: KeyHistory, view: OwnView, transaction: number, list: readonly Element[], log: AnomalyLog): void {
  const externalLength = list.length - view.appended.length;
  const report = (problem: string): void =>
    log.add(
      'internal',
      [transaction],
      () => `T${transaction} read ${describeList(list)} from key ${key.key}, ${problem}.`,
    );
  if (!view.appended.every((element, offset) => list[externalLength + offset] === element)) {
    report(`which does not end with its own appends ${describeList(view.appended)}`);
    return;
  }
  const read = { transaction, list, externalLength };
  view.firstRead ??= read;
  if (view.firstRead.externalLength !== externalLength)
    report(`but it had read ${describeList(view.firstRead.list)} before`);
  key.reads.push(read);
}

/** Finds the append of each element of the longest read. Returns undefined if the read cannot be a version order. */
function resolve(
  { key, appends }: KeyHistory,
  { transaction: reader, list }: Read,
  history: readonly ListAppendTransaction[],
  log: AnomalyLog,
): Append[] | undefined {
  const order: Append[] = [];
  for (const element of list) {
    const append = appends.get(element);
    const observed = (): string => `T${reader} read ${element} in key ${key}`;
    if (append === undefined) {
      log.add('unwritten-element', [reader], () => `${observed()}, but no transaction appended it.`);
      return undefined;
    }
    const { transaction: writer, previous } = append;
    if (append.position !== undefined) {
      log.add('duplicate-element', [writer, reader], () => `${observed()} twice, but T${writer} appended it once.`);
      return undefined;
    }
    if (history[writer]!.outcome === 'aborted')
      log.add('G1a', [writer, reader], () => `${observed()}, but T${writer}, which appended it, aborted.`);
    if (previous !== undefined && previous.position === undefined) {
      const explain = (): string =>
        `${observed()} without ${previous.element} before it, which T${writer} appended first.`;
      log.add('internal', [writer, reader], explain);
    }
    append.position = order.length;
    order.push(append);
  }
  return order;
}

function isPrefix({ key }: KeyHistory, read: Read, longest: Read, log: AnomalyLog): boolean {
  const at = read.list.findIndex((element, position) => element !== longest.list[position]);
  if (at < 0) return true;
  const describe = ({ transaction, list }: Read): string => `T${transaction} read ${list[at]}`;
  log.add(
    'incompatible-order',
    [read.transaction, longest.transaction],
    () => `At position ${at} of key ${key}, ${describe(read)} but ${describe(longest)}.`,
  );
  return false;
}

function checkReads({ key, appends, reads, order }: KeyHistory, log: AnomalyLog): void {
  const firstAppends = new Map<number, Append>();
  for (const append of appends.values())
    if (append.previous === undefined) firstAppends.set(append.transaction, append);
  /** By version: a transaction that read it and then appended to it. */
  const updaters = new Map<number, number>();
  for (const { transaction: reader, externalLength } of reads) {
    const last = order[externalLength - 1];
    if (last !== undefined && !last.isFinal && last.transaction !== reader) {
      const { transaction: writer, element } = last;
      const explain = (): string => `T${reader} read key ${key} up to ${element}, an intermediate state of T${writer}.`;
      log.add('G1b', [writer, reader], explain);
    }
    const own = firstAppends.get(reader);
    if (own === undefined) continue;
    if (own.position !== undefined && own.position < externalLength)
      log.add('internal', [reader], () => `T${reader} read ${own.element} in key ${key} before it appended it.`);
    const rival = updaters.get(externalLength) ?? reader;
    updaters.set(externalLength, reader);
    if (rival === reader) continue;
    const explain = (): string =>
      `T${rival} and T${reader} read the same version of key ${key}, and both appended to it.`;
    log.add('lost-update', [rival, reader], explain);
  }
}
