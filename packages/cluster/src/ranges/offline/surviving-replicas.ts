/** Reads the replicas in a stopped member's `ranges` directory. */
import type { Env } from '@quorate/env';
import { replayGroup } from '../../raft/persistence/offline.ts';
import { GroupId, type LogOwner, openLogStore, openSnapshotStore, StorageError } from '../../storage/index.ts';
import { DirectoryMachine } from '../directory/directory-machine.ts';
import { EngineSpace, type RangeEngine } from '../machine/engine.ts';
import { RangeMachine } from '../machine/range-machine.ts';
import type { RangeState } from '../machine/range-state.ts';
import { DIRECTORY_GROUP, FIRST_RANGE, groupName } from '../protocol/directory.ts';
import { ALL_KEYS, NO_KEYS } from '../protocol/spans.ts';
import { loadManifest, type Manifest } from '../replicas/manifest.ts';
import type { RangesConfig } from '../settings.ts';

export interface SurvivingRange {
  readonly state: RangeState;
  /** Whether the replica was still being copied, or lacks entries that it had acknowledged. */
  readonly isDamaged: boolean;
}

/** The ranges' keys can be read until it is disposed. */
export class SurvivingReplicas implements AsyncDisposable {
  /** Empty if the member had no replica of the directory. */
  readonly directory: DirectoryMachine = new DirectoryMachine();
  readonly ranges: SurvivingRange[] = [];
  /** Why some of the files could not be read. */
  readonly unreadable: string[] = [];
  #engine: RangeEngine | undefined;

  /** Damage costs only the replicas that it affects. The caller must hold the lock of the data directory. */
  static async read(
    env: Env,
    path: string,
    owner: LogOwner,
    openEngine: RangesConfig['openEngine'],
  ): Promise<SurvivingReplicas> {
    const survivors = new SurvivingReplicas();
    try {
      await survivors.#unlessDamaged(path, async () => {
        const manifest = await loadManifest(env.disk, path);
        if (manifest === undefined) return;
        if (manifest.hasEngine) {
          if (openEngine === undefined)
            throw new StorageError('damaged', 'its keys are in a storage engine, and none was given');
          survivors.#engine = await openEngine(`${path}/engine`);
        }
        await survivors.#replay(env, path, owner, manifest);
      });
      return survivors;
    } catch (error) {
      await survivors[Symbol.asyncDispose]();
      throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#engine?.close();
  }

  async #replay(env: Env, path: string, owner: LogOwner, { replicas }: Manifest): Promise<void> {
    const snapshots = await openSnapshotStore(env, `${path}/snapshots`, owner);
    const log = await openLogStore(env, `${path}/log`, { ...owner, loss: `${path}/log is gone` });
    try {
      for (const { group, slot } of replicas) {
        await this.#unlessDamaged(groupName(group), async () => {
          const id = GroupId.of(slot);
          if (group === DIRECTORY_GROUP) return void (await replayGroup(env, id, { log, snapshots }, this.directory));
          const space = this.#engine && new EngineSpace(this.#engine, slot, 0);
          const machine = new RangeMachine(group === FIRST_RANGE ? ALL_KEYS : NO_KEYS, space);
          const replayed = await replayGroup(env, id, { log, snapshots }, machine);
          // An engine can have the keys of a replica whose log and snapshot are lost.
          if (replayed === undefined && machine.state.appliedIndex === 0) return;
          this.ranges.push({
            state: machine.state,
            isDamaged: replayed === undefined || replayed.damage !== undefined,
          });
        });
      }
    } finally {
      await log.close();
    }
  }

  async #unlessDamaged(what: string, read: () => Promise<void>): Promise<void> {
    try {
      await read();
    } catch (error) {
      if (!(error instanceof StorageError) || error.code !== 'damaged') throw error;
      // The rest of the message is advice for a node that still has a cluster.
      this.unreadable.push(`${what}: ${error.message.replace(/: (delete|restore) .*/, '')}`);
    }
  }
}
