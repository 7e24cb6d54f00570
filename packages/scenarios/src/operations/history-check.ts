/**
 * Checks that no member mixes two histories, from what the members serve and without their history ids.
 *
 * Every write has a new key, so the keys of a member form a chain in the order of their revisions. Members of one
 * history agree on each key's predecessor, and a disk that is not erased keeps its chain.
 */
import { toText } from '@quorate/cluster/client';
import type { CoreNode } from '@quorate/cluster/node';

export const CHAIN_PREFIX = 'chain/';
const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

/** A key of the chain, as a member has applied it. */
export interface Link {
  readonly key: string;
  readonly revision: number;
  /** The id of the cluster that it was written to. */
  readonly clusterId: number;
}

export class HistoryCheck {
  readonly #report: (what: string) => void;
  /** Where each key stands, and who has shown that first. */
  readonly #places = new Map<string, { readonly place: string; readonly member: string }>();
  /** The longest chain that each member's present disk has had. */
  readonly #chains = new Map<string, Link[]>();

  constructor(report: (what: string) => void) {
    this.#report = report;
  }

  /** Follows a member from its start, when it applies all its keys again. */
  follow(member: string, { core }: CoreNode): void {
    const request = { key: encode(CHAIN_PREFIX), rangeEnd: encode('chain0'), startRevision: 1 };
    let position = 0;
    core.watch(request, (message) => {
      if (message.kind === 'canceled') this.#report(`${member} has lost the history of its keys: ${message.reason}`);
      if (message.kind !== 'events') return;
      for (const { kv } of message.events) {
        const link = { key: toText(kv.key), revision: kv.modRevision, clusterId: Number(toText(kv.value)) };
        this.applied(member, position++, link);
      }
    });
  }

  applied(member: string, position: number, link: Link): void {
    const chain = this.#chains.getOrInsert(member, []);
    const before = chain[position] ?? link;
    if (before.key !== link.key) this.#report(`${member} had ${before.key}, and now has ${link.key} in its place`);
    chain[position] = link;
    const place = `at revision ${link.revision} after ${chain[position - 1]?.key ?? 'nothing'}`;
    const known = this.#places.getOrInsert(link.key, { place, member });
    if (known.place !== place) this.#report(`${member} has ${link.key} ${place}, but ${known.member} ${known.place}`);
  }

  /** Expects only the first `length` keys of a member from now on. */
  forget(member: string, length = 0): void {
    this.#chains.get(member)?.splice(length);
  }

  lengthOf(member: string): number {
    return this.#chains.get(member)?.length ?? 0;
  }

  /** The first key that was written since the member's cluster was founded, which names that founding. */
  foundingOf(member: string, clusterId: number): string | undefined {
    return this.#chains.get(member)?.find((link) => link.clusterId === clusterId)?.key;
  }
}
