import type { Address } from '@quorate/env';
import { isVoter, membersOf, NodeId } from '@quorate/patterns/consensus/raft';
import { findAddress } from '../../../protocol/addresses.ts';
import type { MemberRecord } from '../../../protocol/requests.ts';
import type { MemberStatus } from '../../../protocol/statuses.ts';
import type { RaftGroup } from '../../../raft/types.ts';
import type { PeerTransport } from '../../../transport/types.ts';

/**
 * This node's member list: the replicated records, plus the founding members that have none yet. Keeps the transport's
 * peers up to date.
 */
export class KnownMembers {
  readonly #group: RaftGroup;
  readonly #transport: PeerTransport;
  readonly #records: () => readonly MemberRecord[];
  readonly #founders: readonly MemberRecord[];
  readonly #changed: ((members: readonly MemberRecord[]) => void) | undefined;
  #seen: readonly MemberRecord[] | undefined;
  #all: readonly MemberRecord[] = [];

  constructor(
    parts: {
      readonly group: RaftGroup;
      readonly transport: PeerTransport;
      readonly records: () => readonly MemberRecord[];
    },
    founders: readonly MemberRecord[],
    changed?: (members: readonly MemberRecord[]) => void,
  ) {
    this.#group = parts.group;
    this.#transport = parts.transport;
    this.#records = parts.records;
    this.#founders = founders;
    this.#changed = changed;
    this.refresh();
  }

  /** Call this when the Raft configuration has changed. */
  configurationChanged(): void {
    this.#seen = undefined;
    this.refresh();
  }

  /** Call this when the records may have changed. It is cheap if they have not. */
  refresh(): void {
    const records = this.#records();
    if (this.#seen !== undefined && isSame(records, this.#seen)) return;
    this.#seen = records;
    const placed = membersOf(this.#group.status.configuration);
    // A founding member that has not published its record yet keeps its configured address.
    const unrecorded = this.#founders.filter(({ id }) => !records.some((record) => record.id === id));
    const missing = unrecorded.filter(({ id }) => placed.has(NodeId.of(id)));
    this.#all = [...records, ...missing].sort((a, b) => a.id - b.id);
    const peers = new Map<NodeId, Address>();
    for (const { id, peerAddress } of this.#all) {
      const address = findAddress(peerAddress);
      if (id !== this.#transport.self && address !== undefined) peers.set(NodeId.of(id), address);
    }
    this.#transport.setPeers(peers);
    // Before there is a Raft configuration, save all initial members, because a restart has no other source for them.
    this.#changed?.(placed.size === 0 ? [...records, ...unrecorded] : this.#all);
  }

  /** The member list. A member that has a record but is not in the Raft configuration is reported as a learner. */
  get members(): readonly MemberStatus[] {
    const { configuration } = this.#group.status;
    return this.#all.map((record) => ({ ...record, isLearner: !isVoter(configuration, NodeId.of(record.id)) }));
  }

  addressOf(id: NodeId | undefined): Address | undefined {
    const record = this.#all.find((member) => member.id === id);
    return record && findAddress(record.peerAddress);
  }
}

function isSame(a: readonly MemberRecord[], b: readonly MemberRecord[]): boolean {
  return a.length === b.length && a.every((record, i) => record === b[i]);
}
