/** The four ways in which each program is run. */
import type { JournalWrite } from '../../../ports/journal-store.ts';
import { type Deployment, POLL_MS, TTL_MS, type Worker, type WorkerOptions } from './deployment.fixture.ts';
import type { Allowances } from './observation.fixture.ts';

export interface Way extends Allowances {
  /** Starts the workers, and arranges the faults. */
  begin(deployment: Deployment): void;
}

const NEARBY: WorkerOptions = { latencyMaxMs: 0, concurrentMax: 100 };
const LATENCY_MAX_MS = 3;
const REMOTE: WorkerOptions = { latencyMaxMs: LATENCY_MAX_MS, concurrentMax: 100 };
/** The engine rounds times to milliseconds. */
const ROUNDING_MS = 1;
const DISTURBED = { tieMs: ROUNDING_MS + LATENCY_MAX_MS, lagMs: Number.POSITIVE_INFINITY, repeats: true };
/** Fewer than the five crashes that make a run stuck. */
const FAULTS_MAX = 3;

/** Calls `fault` after some of the writes, so that faults come while something is happening. */
function afterSomeWrites(deployment: Deployment, fault: () => void): void {
  const { dice } = deployment;
  let faults = 0;
  let writesLeft = dice.between(2, 14);
  deployment.writeListeners.push(({ method }) => {
    if (method === 'extend' || faults === FAULTS_MAX || deployment.pendingFaults > 0 || --writesLeft > 0) return;
    faults++;
    writesLeft = dice.between(2, 14);
    fault();
  });
}

function replayAfterEveryRecord(deployment: Deployment): void {
  const seen = new Set<string>();
  deployment.startWorker(NEARBY);
  deployment.writeListeners.push(({ method, parameters, worker }) => {
    if (method !== 'append') return;
    // A worker may begin with the same note as the one before it, and must then be allowed to get further.
    const writes = parameters[1] as JournalWrite[];
    const text = writes.map(({ id, record }) => id + record.replace(/"atMs":[\d.]+/g, '')).join();
    if (seen.has(text)) return;
    seen.add(text);
    deployment.crash(worker!);
    deployment.after(0, () => {
      deployment.releaseClaims();
      deployment.startWorker(NEARBY, worker!.node);
    });
  });
}

function interruptWorkers(deployment: Deployment): void {
  const { dice } = deployment;
  const options = { ...REMOTE, concurrentMax: dice.pick([1, 2, 100]) };
  const workers = Array.from({ length: dice.between(1, 2) }, () => deployment.startWorker(options));
  const replace = (worker: Worker, absenceMs: number): void =>
    deployment.after(absenceMs, () => {
      workers[workers.indexOf(worker)] = deployment.startWorker(options, worker.node);
    });
  const crash = (worker: Worker, absenceMs: number): void => {
    deployment.crash(worker);
    replace(worker, absenceMs);
  };
  const pause = (worker: Worker, absenceMs: number): void => {
    deployment.note(`worker ${worker.number} is paused for ${absenceMs} ms`);
    worker.node.pause(absenceMs);
  };
  const shutDown = (worker: Worker, absenceMs: number): void => {
    deployment.note(`worker ${worker.number} shuts down`);
    const { shared } = worker;
    delete worker.shared;
    void worker.node.call(async () => {
      await shared!.close();
      crash(worker, absenceMs);
    });
  };
  afterSomeWrites(deployment, () => {
    const interrupt = dice.pick([crash, crash, pause, shutDown]);
    const absenceMs = dice.between(1, dice.pick([100, 4 * TTL_MS]));
    deployment.pendingFaults++;
    deployment.after(dice.pick([0, dice.below(300)]), () => {
      deployment.pendingFaults--;
      const working = workers.filter(({ isAlive, shared, node }) => isAlive && shared && !node.isPaused);
      for (const worker of working.slice(0, dice.between(1, 2))) interrupt(worker, absenceMs);
    });
  });
}

function loseLastWrites(deployment: Deployment): void {
  const { dice, store } = deployment;
  for (let workers = dice.between(1, 2); workers > 0; workers--) deployment.startWorker(REMOTE);
  afterSomeWrites(deployment, () => {
    const kept = store.writes - dice.pick([1, 1, 2, 3, 6]);
    deployment.pendingFaults++;
    deployment.after(dice.pick([0, dice.below(20), dice.below(1000)]), () => {
      deployment.pendingFaults--;
      deployment.rollBackTo(kept);
    });
  });
}

export type WayName = 'uninterrupted' | 'replayed' | 'interrupted' | 'failover';

export const WAY_NAMES: readonly WayName[] = ['uninterrupted', 'replayed', 'interrupted', 'failover'];

export const WAYS: Readonly<Record<WayName, Way>> = {
  uninterrupted: {
    tieMs: ROUNDING_MS,
    lagMs: POLL_MS,
    repeats: false,
    lostHistory: false,
    begin: (deployment) => void deployment.startWorker(NEARBY),
  },
  replayed: { ...DISTURBED, tieMs: ROUNDING_MS, lostHistory: false, begin: replayAfterEveryRecord },
  interrupted: { ...DISTURBED, lostHistory: false, begin: interruptWorkers },
  failover: { ...DISTURBED, lostHistory: true, begin: loseLastWrites },
};
