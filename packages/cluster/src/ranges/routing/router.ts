import type { Command } from '../protocol/commands.ts';
import type { Directory, Group } from '../protocol/directory.ts';
import {
  type DirectoryRequest,
  type Leader,
  type RangeRequest,
  type Reply,
  retry,
  UNKNOWN,
} from '../protocol/messages.ts';
import { isEmptySpan, type Span } from '../protocol/spans.ts';
import type { Peers } from './peers.ts';

/** Longer than a leader lets a request wait for a lock. */
export const CALL_TIMEOUT_MS = 2000;
/** How many nodes one call tries while they certainly do not serve it. */
const NODES_TRIED_MAX = 3;

interface Route {
  /** The node to try next. */
  node: number | undefined;
  /** The term of the latest election that this node has learned of. */
  term: number;
  readonly calls: Set<{ readonly node: number; readonly end: (reply: Reply) => void }>;
}

/**
 * Finds the range of a key, and the leader of a group. Both may be outdated, which is safe: a range checks that it owns
 * the keys when it applies a command or serves a read.
 */
export class Router {
  readonly #peers: Peers;
  #directory: Directory | undefined;
  #groups = new Map<number, Group>();
  /** The groups that own keys, in key order. */
  #ranges: readonly Group[] = [];
  readonly #routes = new Map<number, Route>();

  constructor(peers: Peers) {
    this.#peers = peers;
  }

  /** The latest directory that this node has received. The other methods need one. */
  get directory(): Directory | undefined {
    return this.#directory;
  }

  update(directory: Directory): void {
    if (directory.version <= (this.#directory?.version ?? 0)) return;
    this.#directory = directory;
    this.#groups = new Map(directory.groups.map((group) => [group.id, group]));
    this.#ranges = rangesOf(directory);
    for (const id of this.#routes.keys()) if (!this.#groups.has(id)) this.#routes.delete(id);
  }

  group(id: number): Group | undefined {
    return this.#groups.get(id);
  }

  /** Records an election. Calls to the former leader end as `unknown`, so that a silent node delays them no longer. */
  learnLeader({ group, node, term }: Leader): void {
    const route = this.#routeTo(group);
    if (term <= route.term) return;
    route.term = term;
    route.node = node;
    for (const call of route.calls) if (call.node !== node) call.end(UNKNOWN);
  }

  ownerOf(key: string): Group {
    return this.#ranges[this.#indexOf(key)]!;
  }

  /** The ranges that overlap a span, in key order. */
  ownersOf({ start, end }: Span): readonly Group[] {
    const first = this.#indexOf(start);
    let next = first + 1;
    while (next < this.#ranges.length && this.#ranges[next]!.start < end) next += 1;
    return this.#ranges.slice(first, next);
  }

  /** Proposes a command in the range of `key`. */
  propose(key: string, command: Command): Promise<Reply> {
    if (this.#directory === undefined) return Promise.resolve(retry('this node has not received the directory yet'));
    return this.call(this.ownerOf(key).id, { kind: 'propose', command });
  }

  /** Sends a request to a group's leader. It is never sent again once it may have been applied. */
  async call(
    id: number,
    request: RangeRequest | DirectoryRequest,
    timeoutMs: number = CALL_TIMEOUT_MS,
  ): Promise<Reply> {
    const group = this.#groups.get(id);
    for (let tried = 0; group !== undefined && tried < NODES_TRIED_MAX; tried++) {
      const route = this.#routeTo(id);
      route.node ??= group.replicas[0]!;
      const { node } = route;
      const reply = await new Promise<Reply>((end) => {
        const call = { node, end };
        route.calls.add(call);
        this.#peers.send(node, id, request, timeoutMs, (answer) => {
          route.calls.delete(call);
          end(answer);
        });
      });
      if (reply.kind !== 'not-leader' && reply.kind !== 'unknown') return reply;
      // Concurrent calls fail together, and only the first may move on to the next node.
      if (route.node === node) {
        const hint = reply.kind === 'not-leader' ? reply.leader : undefined;
        route.node = hint ?? group.hosts[(group.hosts.indexOf(node) + 1) % group.hosts.length]!;
      }
      if (reply.kind === 'unknown') return reply;
    }
    return retry(`Raft group ${id} has no reachable leader`);
  }

  #routeTo(group: number): Route {
    let route = this.#routes.get(group);
    if (route === undefined) {
      route = { node: undefined, term: 0, calls: new Set() };
      this.#routes.set(group, route);
    }
    return route;
  }

  #indexOf(key: string): number {
    let low = 0;
    let high = this.#ranges.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#ranges[middle]!.start <= key) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

/** The groups that own keys, in key order. They cover all keys. */
export function rangesOf({ groups }: Directory): readonly Group[] {
  return groups.filter((group) => !isEmptySpan(group)).sort((a, b) => (a.start < b.start ? -1 : 1));
}
