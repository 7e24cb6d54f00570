/**
 * The ranges' part of a node's data directory, and the Raft host that runs on it:
 *
 *     ranges/replicas.json   the manifest
 *     ranges/history.json    the founding that each replica comes from
 *     ranges/log/            one write-ahead log for all replicas, so that they share each fsync
 *     ranges/snapshots/      one snapshot per replica
 *     ranges/engine/         the keys, if they are kept on disk
 *
 * It is separate from the core's log, and is created with the node's first replica.
 */
import type { Env } from '@quorate/env';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { type GroupOptions, type RaftCounters, type RaftGroup, RaftHost, type StateMachine } from '../../raft/index.ts';
import { makeDurableDirectory } from '../../storage/durable-directory.ts';
import {
  GroupId,
  HistoryFile,
  type LogOwner,
  type LogStore,
  type LogStoreOptions,
  NEW_DISK,
  openLogStore,
  openSnapshotStore,
  type SnapshotReader,
  type SnapshotStore,
  StorageError,
} from '../../storage/index.ts';
import type { PeerTransport } from '../../transport/types.ts';
import { EngineSpace, type RangeEngine } from '../machine/engine.ts';
import { RangeMachine } from '../machine/range-machine.ts';
import type { RangesConfig } from '../settings.ts';
import { bufferSnapshot } from './buffered-snapshot.ts';
import { historiesBySlot, logBySlot, onRangeChannels, snapshotsBySlot } from './host-ports.ts';
import { type Manifest, type ReplicaRecord, saveManifest } from './manifest.ts';

const MIB = 1024 * 1024;
/** With an engine, a snapshot is a cheap checkpoint. Frequent ones bound the memory and the replay after a restart. */
const WITH_ENGINE = { snapshotBytes: 2 * MIB, logBytesMax: 128 * MIB, segmentBytes: 16 * MIB };
const IN_MEMORY = { snapshotBytes: 16 * MIB, logBytesMax: 512 * MIB, segmentBytes: 64 * MIB };

export interface ReplicaStorageParts {
  readonly env: Env;
  readonly path: string;
  readonly owner: LogOwner;
  readonly transport: PeerTransport;
  readonly config: RangesConfig;
  readonly logOptions?: Omit<LogStoreOptions, keyof LogOwner> | undefined;
  /** See `RaftHostParts.histories`. */
  readonly mayDrawHistory: () => boolean;
  readonly onFatal: (reason: Error) => void;
}

interface Opened {
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
  readonly histories: HistoryFile;
  readonly engine: RangeEngine | undefined;
}

export class ReplicaStorage {
  readonly #parts: ReplicaStorageParts;
  readonly #opened: Opened;
  readonly #host: RaftHost;
  readonly #slots = new Map<GroupId, GroupId>();
  readonly #machines = new Map<GroupId, StateMachine>();
  #manifest: Manifest;

  /** Opens the directory that `manifest` was read from, or creates it. */
  static async open(parts: ReplicaStorageParts, found: Manifest | undefined): Promise<ReplicaStorage> {
    const { env, path, owner, config } = parts;
    const hasEngine = config.openEngine !== undefined;
    if (found?.hasEngine === true && !hasEngine) {
      throw new StorageError(
        'version',
        `${path} keeps its keys in a storage engine: set kvStorage to lmdb (--kv-storage lmdb)`,
      );
    }
    await makeDurableDirectory(env.disk, path);
    const manifest = { version: 0, nextSlot: 1, replicas: [], ...found, hasEngine };
    if (found !== undefined && found.hasEngine !== hasEngine) await saveManifest(env.disk, path, manifest);
    const snapshots = await openSnapshotStore(env, `${path}/snapshots`, owner);
    const histories = await HistoryFile.open(env.disk, path, owner.clusterId);
    const loss = manifest.replicas.length === 0 ? NEW_DISK : `${path}/log is gone`;
    const { segmentBytes } = hasEngine ? WITH_ENGINE : IN_MEMORY;
    const log = await openLogStore(env, `${path}/log`, { segmentBytes, ...parts.logOptions, ...owner, loss });
    try {
      const engine = await config.openEngine?.(`${path}/engine`);
      return new ReplicaStorage(parts, { log, snapshots, histories, engine }, manifest);
    } catch (error) {
      await log.close();
      throw error;
    }
  }

  private constructor(parts: ReplicaStorageParts, opened: Opened, manifest: Manifest) {
    const { env, transport, onFatal } = parts;
    this.#parts = parts;
    this.#opened = opened;
    this.#manifest = manifest;
    this.#host = new RaftHost({
      env,
      self: transport.self,
      transport: onRangeChannels(transport),
      log: logBySlot(opened.log, this.#slots),
      snapshots: snapshotsBySlot(opened.snapshots, this.#slots, (group) => this.#fullSnapshot(group)),
      histories: { store: historiesBySlot(opened.histories, this.#slots), mayDraw: parts.mayDrawHistory },
      logBytesMax: this.#sizes.logBytesMax,
      resumesSnapshots: false,
      onFatal,
    });
  }

  get manifest(): Manifest {
    return this.#manifest;
  }

  get counters(): RaftCounters {
    return this.#host.counters;
  }

  get #sizes(): typeof IN_MEMORY {
    return this.#opened.engine === undefined ? IN_MEMORY : WITH_ENGINE;
  }

  spaceOf(slot: number): EngineSpace | undefined {
    const { engine } = this.#opened;
    return engine && new EngineSpace(engine, slot, 0);
  }

  async save(manifest: Manifest): Promise<void> {
    await saveManifest(this.#parts.env.disk, this.#parts.path, manifest);
    this.#manifest = manifest;
  }

  start({ group, slot, founders }: ReplicaRecord, machine: StateMachine): Promise<RaftGroup> {
    const id = GroupId.of(group);
    this.#slots.set(id, GroupId.of(slot));
    this.#machines.set(id, machine);
    const options: GroupOptions = {
      electionTimeoutMs: 400,
      heartbeatIntervalMs: 80,
      // Followers serve no requests, so they can learn of a commit with the next entry or heartbeat.
      commitNoticeMs: 80,
      snapshotEntries: 20_000,
      snapshotBytes: this.#sizes.snapshotBytes,
      ...this.#parts.config.raft,
    };
    const voters = [...founders].sort((a, b) => a - b) as NodeId[];
    return this.#host.addGroup(id, machine, options, { voters, outgoing: [], learners: [], learnersNext: [] });
  }

  async stop(group: number): Promise<void> {
    const id = GroupId.of(group);
    const machine = this.#machines.get(id);
    await this.#host.removeGroup(id);
    if (machine instanceof RangeMachine) await machine.settled();
    this.#machines.delete(id);
    this.#slots.delete(id);
  }

  /** Deletes the data of a slot that is no longer in the manifest. Idempotent. */
  async erase(slot: number): Promise<void> {
    const { disk } = this.#parts.env;
    this.#opened.log.discard?.(GroupId.of(slot));
    this.#opened.histories.discard(GroupId.of(slot));
    await this.spaceOf(slot)?.clearSlot();
    const directory = `${this.#parts.path}/snapshots/group-${slot}`;
    if (!(await disk.exists(directory))) return;
    for (const name of await disk.list(directory)) await disk.remove(`${directory}/${name}`);
    await disk.remove(directory);
  }

  async close(): Promise<void> {
    await this.#host.stop();
    for (const machine of this.#machines.values()) if (machine instanceof RangeMachine) await machine.settled();
    await this.#opened.histories.close();
    await this.#opened.log.close();
    await this.#opened.engine?.close();
  }

  #fullSnapshot(group: GroupId): Promise<SnapshotReader> | undefined {
    const machine = this.#machines.get(group);
    const mark = this.#opened.snapshots.latest(this.#slots.get(group)!);
    if (this.#opened.engine === undefined || !(machine instanceof RangeMachine) || mark === undefined) return undefined;
    return bufferSnapshot(this.#parts.env.tasks, mark, machine.fullSnapshot());
  }
}
