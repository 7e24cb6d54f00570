import type { Clock } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';
import { DIRECTORY_GROUP } from '../protocol/directory.ts';
import type { GroupReport, Reply, Sync } from '../protocol/messages.ts';
import type { Peers } from '../routing/peers.ts';
import type { Report } from './cluster-view.ts';

const SYNC_TIMEOUT_MS = 1000;
/** A node counts as live for this long after a reply. */
const LIVE_MS = 1500;

interface NodeState {
  /** The last reply, or when the node was first asked. */
  heardAt: Instant;
  report: { readonly version: number; readonly groups: readonly GroupReport[] } | undefined;
  isAsked: boolean;
}

/** Sends the directory to the nodes, and keeps their latest replies. */
export class NodeReports {
  readonly #clock: Clock;
  readonly #peers: Peers;
  readonly #nodes = new Map<number, NodeState>();

  constructor(clock: Clock, peers: Peers) {
    this.#clock = clock;
    this.#peers = peers;
  }

  get live(): readonly number[] {
    const since = this.#clock.monotonic() - LIVE_MS;
    return [...this.#nodes]
      .filter(([, { report, heardAt }]) => report !== undefined && heardAt > since)
      .map(([id]) => id);
  }

  silentFor(ms: number): readonly number[] {
    const since = this.#clock.monotonic() - ms;
    return [...this.#nodes].filter(([, { heardAt }]) => heardAt < since).map(([id]) => id);
  }

  /** The report of each group's most recent leader among the live nodes. */
  groups(): ReadonlyMap<number, Report> {
    const reports = new Map<number, Report>();
    for (const leader of this.live) {
      const { version, groups } = this.#nodes.get(leader)!.report!;
      for (const report of groups) {
        if (report.term > (reports.get(report.group)?.term ?? 0))
          reports.set(report.group, { ...report, leader, version });
      }
    }
    return reports;
  }

  /** Sends `sync` to those of the nodes that owe no reply. Returns one promise per message. */
  send(nodes: ReadonlySet<number>, sync: Sync): readonly Promise<void>[] {
    for (const id of this.#nodes.keys()) if (!nodes.has(id)) this.#nodes.delete(id);
    return [...nodes].flatMap((id) => {
      const node = this.#nodes.get(id) ?? { heardAt: this.#clock.monotonic(), report: undefined, isAsked: false };
      this.#nodes.set(id, node);
      return node.isAsked ? [] : [this.#ask(id, node, sync)];
    });
  }

  async #ask(id: number, node: NodeState, sync: Sync): Promise<void> {
    node.isAsked = true;
    const directory = node.report?.version === sync.version ? undefined : sync.directory;
    const reply = await new Promise<Reply>((done) =>
      this.#peers.send(id, DIRECTORY_GROUP, { ...sync, directory }, SYNC_TIMEOUT_MS, done),
    );
    node.isAsked = false;
    if (reply.kind !== 'report') return;
    node.heardAt = this.#clock.monotonic();
    node.report = reply;
  }
}
