/** Adapts the node's transport and stores to a second Raft host, whose groups come and go. */
import type {
  GroupId,
  HistoryStore,
  LogStore,
  RecoveredGroup,
  SnapshotReader,
  SnapshotStore,
} from '../../storage/types.ts';
import { Channels } from '../../transport/channels.ts';
import type { Channel, PeerTransport } from '../../transport/types.ts';

/** The slot of each hosted group. See `ReplicaRecord.slot`. */
export type Slots = ReadonlyMap<GroupId, GroupId>;

/** Moves Raft's traffic to the ranges' own channels, apart from the core's. */
export function onRangeChannels(transport: PeerTransport): PeerTransport {
  const own = (channel: Channel): Channel => (channel === Channels.raft ? Channels.rangeRaft : Channels.rangeSnapshot);
  return {
    self: transport.self,
    setPeers: () => {},
    send: (to, channel, lane, payload) => transport.send(to, own(channel), lane, payload),
    sendParts: (to, channel, lane, parts) => transport.sendParts(to, own(channel), lane, parts),
    queuedBytes: (to) => transport.queuedBytes(to),
    receive: (channel, handler) => transport.receive(own(channel), handler),
    request: (to, channel, ...rest) => transport.request(to, own(channel), ...rest),
    answer: (channel, handler) => transport.answer(own(channel), handler),
    versionOf: (peer) => transport.versionOf?.(peer),
    onReachable: (listener) => transport.onReachable(listener),
    close: async () => {},
  };
}

export function logBySlot(log: LogStore, slots: Slots): LogStore {
  return {
    get recovered(): ReadonlyMap<GroupId, RecoveredGroup> {
      return byGroup(log.recovered, slots);
    },
    get holders(): readonly GroupId[] {
      const { holders } = log;
      return [...slots].filter(([, slot]) => holders.includes(slot)).map(([group]) => group);
    },
    get sizeBytes(): number {
      return log.sizeBytes;
    },
    damage: log.damage,
    failed: log.failed,
    persist: (requests, durable) =>
      log.persist(
        requests.map((request) => ({ ...request, group: slots.get(request.group)! })),
        durable,
      ),
    release: (group, index) => log.release(slots.get(group)!, index),
    close: () => log.close(),
  };
}

export function historiesBySlot(histories: HistoryStore, slots: Slots): HistoryStore {
  return {
    get: (group) => histories.get(slots.get(group)!),
    set: (group, id) => histories.set(slots.get(group)!, id),
  };
}

/** `openForSending` returns a snapshot with all keys, for groups whose own snapshot has none. */
export function snapshotsBySlot(
  snapshots: SnapshotStore,
  slots: Slots,
  openForSending: (group: GroupId) => Promise<SnapshotReader> | undefined,
): SnapshotStore {
  const open = async (group: GroupId): Promise<SnapshotReader | undefined> => snapshots.open(slots.get(group)!);
  return {
    get damaged(): ReadonlyMap<GroupId, string> {
      return byGroup(snapshots.damaged, slots);
    },
    latest: (group) => snapshots.latest(slots.get(group)!),
    create: (group, mark) => snapshots.create(slots.get(group)!, mark),
    open,
    openForSending: (group) => openForSending(group) ?? open(group),
  };
}

function byGroup<T>(bySlot: ReadonlyMap<GroupId, T>, slots: Slots): ReadonlyMap<GroupId, T> {
  return new Map([...slots].filter(([, slot]) => bySlot.has(slot)).map(([group, slot]) => [group, bySlot.get(slot)!]));
}
