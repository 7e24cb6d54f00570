/** The health of the CRDT stores in one process. */
import type { Instant } from '@quorate/patterns/base';
import {
  alarm,
  type HealthProblem,
  type HealthSource,
  highestCost,
  type LossCost,
  NO_COST,
  notReady,
  PATIENCE_MS,
  type StoreHealth,
  warning,
} from '../protocol/health.ts';
import { DISK_TIMEOUT_MS } from './disk/disk-timeout.ts';
import type { StoreDisk } from './disk/store-disk.ts';
import type { Host } from './host.ts';

const SILENT_DISK = 'the disk that stores shared data has not responded for 30 seconds';
const LOSS_ADVICE = 'start the processes that are down, or see quorate store accept-loss --dry-run';
const TWO_CORES = 'this node shares data with a node of another cluster, which grants locks independently';

export class CrdtHealth implements HealthSource {
  readonly #host: Host;
  readonly #disk: StoreDisk | undefined;
  readonly #startedAt: Instant;
  /** Whether the disk may replace a lost one, and no other process has sent its data yet. */
  #awaitsFirstPeer: boolean;

  constructor(host: Host, disk: StoreDisk | undefined, hasSeeds: boolean) {
    this.#host = host;
    this.#disk = disk;
    this.#startedAt = host.monotonic();
    this.#awaitsFirstPeer = hasSeeds && disk?.isNew !== false;
    host.replicator.onHeard(() => {
      this.#awaitsFirstPeer = false;
    });
  }

  report(): StoreHealth {
    const host = this.#host;
    const problems: HealthProblem[] = [];
    const { diskFailure, partitionFigures } = host;
    if (diskFailure !== undefined)
      problems.push(notReady('disk-failed', `the disk that stores shared data has failed: ${diskFailure.message}`));
    if ((this.#disk?.waitingMs ?? 0) >= DISK_TIMEOUT_MS) problems.push(notReady('disk-silent', SILENT_DISK));
    const lack = this.#lack();
    if (lack !== undefined) problems.push(lack);
    const isReplica = partitionFigures !== undefined && partitionFigures.partitions > 0;
    const unavailable = isReplica ? host.partitions.dataLoss.find().partitions : 0;
    if (unavailable > 0)
      problems.push(alarm('unavailable', `${unavailable} partitions of CRDT stores are unavailable: ${LOSS_ADVICE}`));
    // A member needs the partitions that only applications store for nothing but backups.
    const missing = !isReplica && host.core.isMember ? host.partitionsMissingData : 0;
    if (missing > 0) {
      const message = `backups fail, because ${missing} partitions that applications store are unavailable`;
      problems.push(warning('unavailable', `${message}: ${LOSS_ADVICE}`));
    }
    const short = isReplica ? partitionFigures.partitionsShort : 0;
    if (short > 0) problems.push(warning('under-replicated', `${short} partitions of CRDT stores lack a replica`));
    if (host.core.meetsAnother) problems.push(warning('two-clusters', TWO_CORES));
    // Sizes are measured by anti-entropy. Measuring many changed keys here would block the event loop.
    const all = [host.records, ...host.parts];
    const bytes = all.reduce((sum, records) => sum + records.bytes, 0);
    const isUnmeasured = bytes === 0 && all.some(({ dirtyCount }) => dirtyCount > 0);
    return { store: 'crdt', problems, usedBytes: isUnmeasured ? null : bytes, quotaBytes: null };
  }

  async lossCost(): Promise<LossCost> {
    const { records, replicator, partitionFigures } = this.#host;
    const hasKeys = [...records.namespaces].some(({ size }) => size > 0);
    const isOnlyCopy = hasKeys && replicator.heard.size === 0;
    return highestCost([
      isOnlyCopy ? { kind: 'data', reason: 'CRDT stores: no reachable process has the data of this one' } : NO_COST,
      partitionFigures === undefined ? NO_COST : this.#host.partitions.lossCost,
    ]);
  }

  #lack(): HealthProblem | undefined {
    const host = this.#host;
    const { completeness } = host;
    const catchingUp = (why: string): HealthProblem => notReady('catching-up', `CRDT stores: ${why}`);
    if (!completeness.isReadable || completeness.isArriving) return catchingUp(completeness.obstacle);
    const isPatient = host.monotonic() - this.#startedAt < PATIENCE_MS;
    if (this.#awaitsFirstPeer && isPatient)
      return notReady('alone', 'CRDT stores: this process is looking for the others');
    const partitions = host.partitionRecovery;
    if (partitions === 'recovering') return catchingUp('this process has not recovered its partitions yet');
    if (partitions === undefined) return undefined;
    // The other storage nodes may be applications that wait for this cluster to be ready.
    const why = 'this process cannot verify its partitions until a majority of the storage nodes is reachable';
    return isPatient ? catchingUp(why) : warning('unverified', `CRDT stores: ${why}`);
  }
}
