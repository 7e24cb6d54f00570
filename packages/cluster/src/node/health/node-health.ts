/** Combines the health of a node's stores into one answer to "is it ready?" and "may it be stopped?". */
import type { Tasks } from '@quorate/env';
import type { Core } from '../../core/core.ts';
import {
  coreHealthOf,
  type HealthSource,
  highestCost,
  type NodeHealth,
  nodeHealthOf,
  notReady,
  otherHistory,
  type StopAdvice,
  warning,
} from '../../protocol/health.ts';
import { lossCostOf } from '../../raft/loss-cost.ts';
import type { RollCall } from '../../raft/roll-call.ts';
import { Rounds } from '../../ranges/support/rounds.ts';
import type { CrdtStores } from '../config.ts';

/** The name of the core's group in roll calls. Nodes compare it, so it must not change. */
export const CORE = 'core';

const ALONE = 'this node cannot reach any shared data peer, so its shared data may be stale';
const CRDT_STARTING = 'the CRDT stores are starting';

export class HealthMonitor {
  readonly #memberId: number;
  readonly #sources: readonly HealthSource[];
  /** Anyone may ask, so concurrent callers share the requests to the other members. */
  readonly #advice: Rounds<StopAdvice>;

  constructor(tasks: Tasks, memberId: number, sources: readonly HealthSource[]) {
    this.#memberId = memberId;
    this.#sources = sources;
    this.#advice = new Rounds(tasks, async () => {
      const { kind, reason } = highestCost(await Promise.all(sources.map((source) => source.lossCost())));
      return { memberId, isSafe: kind === 'nothing', cost: kind, reason };
    });
  }

  health(): NodeHealth {
    return nodeHealthOf(
      this.#memberId,
      this.#sources.map((source) => source.report()),
    );
  }

  stopAdvice(): Promise<StopAdvice> {
    return this.#advice.join();
  }
}

/** With `becomesVoter`, the node is not ready as a learner, because the cluster tolerates no further failure yet. */
export function coreSource(
  core: Core,
  rollCall: RollCall,
  becomesVoter: boolean,
  rivals: () => readonly number[],
): HealthSource {
  return {
    report() {
      const { status } = core;
      const report = coreHealthOf(status, core.isCurrent);
      const isLearner = status.raft.configuration.learners.some((id) => id === status.memberId);
      const joining = becomesVoter && isLearner ? [notReady('joining', 'this node is not a voter yet')] : [];
      const names = rivals().map((id) => rollCall.nameOf(id));
      const split = otherHistory('the cluster', names, status.raft.leader !== undefined);
      return { ...report, problems: [...split, ...report.problems, ...joining] };
    },
    async lossCost() {
      const { memberId } = core.status;
      const cost = lossCostOf(await rollCall.call([memberId, ...core.members.map(({ id }) => id)]), CORE, memberId);
      if (cost.kind !== 'nothing' || core.status.raft.leader !== undefined) return cost;
      return { kind: 'unknown', reason: 'there is no leader; wait for the election' };
    },
  };
}

/** `stores` returns undefined while they are starting. */
export function crdtSource(core: Core, stores: () => CrdtStores | undefined): HealthSource {
  const { memberId } = core.status;
  // An empty member list means that the node is still joining a cluster.
  const hasOthers = (): boolean =>
    core.members.length === 0 || core.members.some(({ id, isLearner }) => id !== memberId && !isLearner);
  return {
    report() {
      const started = stores();
      if (started === undefined)
        return { store: 'crdt', problems: [notReady('starting', CRDT_STARTING)], usedBytes: null, quotaBytes: null };
      const report = started.health.report();
      if (!hasOthers()) return { ...report, problems: report.problems.filter(({ code }) => code !== 'alone') };
      return started.members.length > 1
        ? report
        : { ...report, problems: [...report.problems, warning('alone', ALONE)] };
    },
    lossCost: async () => stores()?.health.lossCost() ?? { kind: 'unknown', reason: CRDT_STARTING },
  };
}
