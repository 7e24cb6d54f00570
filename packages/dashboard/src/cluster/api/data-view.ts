/** Collects the status of all processes that host replicated stores. */
import type {
  DataMetrics,
  InspectionRequest,
  InspectionResponses,
  SeenMember,
  SeenPartition,
  SeenSiblings,
} from '@quorate/cluster/store';
import { StatusCache } from './status-cache.ts';

/** The response of `/data`. */
export interface DataStatus {
  /** The processes known to the node that served the response. */
  readonly processes: readonly DataProcess[];
  /** The partitions of stores that set `replicas`. Empty if there is no such store. */
  readonly partitions: readonly SeenPartition[];
  /** Up to 100 keys with concurrent values. Null if the caller may not read all keys. */
  readonly siblings: readonly SeenSiblings[] | null;
}

/** One process in the response of `/data`. */
export interface DataProcess extends Pick<SeenMember, 'address' | 'state' | 'sinceMs' | 'isSelf'> {
  /** The process's counters, or null if it has never responded. */
  readonly figures: DataMetrics | null;
  /** Why the counters are stale, or null if they are current. */
  readonly problem: string | null;
}

/** The status that one process reports for the dashboard. */
export interface DataProcessReport {
  readonly figures: DataMetrics;
  readonly siblings: readonly SeenSiblings[];
}

/** The dashboard's access to this node's replicated stores, and to the other processes. */
export interface LiveData {
  readonly node: { ask<Q extends InspectionRequest>(question: Q): InspectionResponses[Q['ask']] };
  /** Requests another process's status. Rejects if it does not respond. */
  askOther(address: string): Promise<DataProcessReport>;
}

/** At most this many processes are queried, because each needs a connection. The rest are listed without counters. */
const QUERIED_MAX = 30;
const SIBLINGS_MAX = 100;

export class DataView {
  readonly #data: LiveData;
  readonly #answers: StatusCache<string, DataProcessReport>;

  constructor(data: LiveData, nowMs: () => number) {
    this.#data = data;
    this.#answers = new StatusCache(nowMs);
  }

  async read(mayReadKeys: boolean): Promise<DataStatus> {
    const { node } = this.#data;
    const members = node.ask({ ask: 'members' });
    const there = members.filter(({ state, isSelf }) => !isSelf && (state === 'alive' || state === 'suspect'));
    const asked = there.slice(0, QUERIED_MAX).map(({ address }) => address);
    await this.#answers.refresh(asked, (address) => this.#data.askOther(address));
    const own = { figures: node.ask({ ask: 'figures' }), siblings: node.ask({ ask: 'siblings' }) };
    const processes = members.map(({ address, state, sinceMs, isSelf }): DataProcess => {
      const said = isSelf ? own : this.#answers.said(address);
      const problem = this.#answers.problem(address) ?? null;
      return { address, state, sinceMs, isSelf, figures: said?.figures ?? null, problem };
    });
    const siblings = [own, ...asked.flatMap((address) => this.#answers.said(address) ?? [])].flatMap(
      (said) => said.siblings,
    );
    return {
      processes,
      partitions: node.ask({ ask: 'ring' }).partitions,
      siblings: mayReadKeys ? deduplicate(siblings).slice(0, SIBLINGS_MAX) : null,
    };
  }
}

/** Removes duplicates, because every replica of a key reports its siblings. */
function deduplicate(siblings: readonly SeenSiblings[]): readonly SeenSiblings[] {
  return [...new Map(siblings.map((each) => [JSON.stringify([each.store, each.key]), each])).values()];
}
