/**
 * Run plans that target one kind of bug. A fully random run would find the bug eventually; a run restricted to the
 * relevant faults and settings finds it in seconds. Only the environment is targeted. The cluster, clients and checks
 * are the usual ones.
 */
import { type Fault, LEADER } from '@quorate/sim/nemesis';
import { betweenGroups, isolate } from '@quorate/sim/net';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import type { Scenario } from '../core/index.ts';
import type { Plan } from './mutant.ts';

const SECONDS = 5;
/** Duration of runs with little activity. */
const QUIET_SECONDS = 40;
const TRIO = ['n1', 'n2', 'n3'];
const QUARTET = [...TRIO, 'n4'];
const QUINTET = [...QUARTET, 'n5'];

/** A workload with only readers and writers. */
const CALLERS_ONLY = { watchers: 0, lessees: 0, lockers: 0, changesMembers: false, transfersLead: false } as const;

const NO_OPERATIONS = {
  put: 0,
  get: 0,
  range: 0,
  delete: 0,
  'compare-and-set': 0,
  'several-keys': 0,
  increment: 0,
  'old-read': 0,
  compact: 0,
  add: 0,
};

/**
 * Calls `fault` repeatedly to build a series of faults, with start times separated by a pause in the range `pauseMs`.
 */
function sequence(
  random: SeededStream,
  seconds: number,
  pauseMs: readonly [number, number],
  fault: (atMs: number) => Fault[],
): Fault[] {
  const faults: Fault[] = [];
  for (let atMs = 400; atMs < seconds * 1000; atMs += random.between(...pauseMs)) faults.push(...fault(atMs));
  return faults.sort((a, b) => a.atMs - b.atMs);
}

function targeted(
  seed: string,
  scenario: Scenario,
  faults: (random: SeededStream, seconds: number) => Fault[],
  seconds = SECONDS,
): Plan {
  const random = new SeededStream(parseSeed(seed), 'aim');
  return { seed, nodes: TRIO.length, families: [], seconds, scenario, faults: faults(random, seconds) };
}

/**
 * Targets a vote that is lost in a restart. Two nodes elect a new leader while the old one is partitioned. Before the
 * voter stores the new leader's first entry, that leader is partitioned and the voter restarts. The old leader then
 * requests its vote in the same term. Slow links and disks widen the window.
 */
export function voterForgets(seed: string): Plan {
  return targeted(
    seed,
    {
      shape: { ...CALLERS_ONLY, clients: 1, callers: 1, meanPauseMs: 40 },
      raft: { electionTimeoutMs: 300, heartbeatIntervalMs: 40, preVote: false, reads: 'index', snapshotEntries: 1000 },
      profile: {
        quality: { latency: { minMs: 15, meanMs: 5 } },
        syncLatency: { minMs: 20, meanMs: 5 },
        turnMs: 0.05,
      },
    },
    (random, seconds) =>
      sequence(random, seconds, [1600, 2000], (atMs) => {
        const partitionMs = random.between(470, 600);
        const thenMs = atMs + partitionMs;
        const cuts = isolate(LEADER, TRIO);
        return [
          { kind: 'cut', atMs, forMs: partitionMs, shape: 'isolate the leader', cuts },
          { kind: 'cut', atMs: thenMs, forMs: 600, shape: 'isolate its successor', cuts },
          { kind: 'kill', atMs: thenMs, forMs: 2, nodes: random.shuffled(TRIO).slice(1) },
        ];
      }),
    QUIET_SECONDS,
  );
}

/** Leaders are partitioned soon after election, with many unreplicated entries (Raft, figure 8). */
export function reignsCutShort(seed: string): Plan {
  return targeted(
    seed,
    {
      shape: { ...CALLERS_ONLY, clients: 3, callers: 4, meanPauseMs: 5 },
      raft: {
        electionTimeoutMs: 100,
        heartbeatIntervalMs: 30,
        preVote: false,
        checkQuorum: false,
        reads: 'index',
        snapshotEntries: 1000,
        appendBytesMax: 200,
        inflightMessagesMax: 2,
      },
      profile: {
        quality: { latency: { minMs: 4, meanMs: 15 } },
        syncLatency: { minMs: 0.1, meanMs: 0.5 },
        turnMs: 0.05,
      },
    },
    (random, seconds) =>
      sequence(random, seconds, [60, 200], (atMs) => {
        const cuts = isolate(LEADER, TRIO);
        return [{ kind: 'cut', atMs, forMs: random.between(100, 500), shape: 'isolate the leader', cuts }];
      }),
  );
}

/** A leader is paused while another is elected. It resumes partitioned from the other nodes, but not from clients. */
export function leaderWakesAlone(seed: string): Plan {
  return leaderStopped(seed, 'pause');
}

/** Like `leaderWakesAlone`, but the machine is suspended instead of the process being paused. */
export function leaderSleeps(seed: string): Plan {
  return leaderStopped(seed, 'suspend');
}

function leaderStopped(seed: string, kind: 'pause' | 'suspend'): Plan {
  return targeted(
    seed,
    {
      shape: {
        ...CALLERS_ONLY,
        clients: 6,
        callers: 3,
        keys: 2,
        meanPauseMs: 5,
        weights: { ...NO_OPERATIONS, put: 1, get: 3 },
      },
      raft: { electionTimeoutMs: 150, heartbeatIntervalMs: 40, reads: 'lease' },
    },
    (random, seconds) =>
      sequence(random, seconds, [1200, 1800], (atMs) => {
        const forMs = random.between(400, 900);
        const cuts = isolate(LEADER, TRIO);
        return [
          { kind: 'cut', atMs, forMs: forMs + 600, shape: 'isolate the leader', cuts },
          { kind, atMs, forMs, nodes: [LEADER] },
        ];
      }),
  );
}

/** Lease and lock holders are suspended for longer than their TTL. */
export function holdersSleep(seed: string): Plan {
  return targeted(
    seed,
    { shape: { ...CALLERS_ONLY, clients: 1, callers: 1, lessees: 2, lockers: 2 } },
    (random, seconds) =>
      sequence(random, seconds, [300, 900], (atMs) => {
        const forMs = random.between(2000, 5000);
        return [{ kind: 'suspend', atMs, forMs, nodes: [random.pick(['lessee1', 'lessee2', 'locker1', 'locker2'])] }];
      }),
  );
}

/** One node after another has its disk rolled back by a second while the others keep writing. */
export function olderCopies(seed: string): Plan {
  return targeted(
    seed,
    {
      shape: { ...CALLERS_ONLY, clients: 2, callers: 2, meanPauseMs: 15 },
      raft: { electionTimeoutMs: 150, heartbeatIntervalMs: 40, snapshotEntries: 1000 },
    },
    (random, seconds) =>
      sequence(random, seconds, [1200, 1500], (atMs) => [
        { kind: 'old-disk', atMs, forMs: 1000, nodes: [random.pick(TRIO)] },
      ]),
  );
}

/** Membership changes constantly while half of the members are slow or partitioned. */
export function membersComeAndGo(seed: string): Plan {
  return targeted(
    seed,
    {
      shape: { ...CALLERS_ONLY, clients: 1, callers: 2, changesMembers: true, meanOperationMs: 50, meanPauseMs: 15 },
      raft: { snapshotEntries: 1000 },
    },
    (random, seconds) =>
      sequence(random, seconds, [200, 500], (atMs) => {
        const forMs = random.between(50, 200);
        const nodes = random.shuffled(QUARTET).slice(0, 2);
        if (random.chance(0.7)) return [{ kind: 'slow-disk', atMs, forMs, nodes, factor: 30 }];
        const cuts = betweenGroups([nodes, QUARTET.filter((name) => !nodes.includes(name))]);
        return [{ kind: 'cut', atMs, forMs, shape: 'halves', cuts }];
      }),
  );
}

/** Connections with varying latency are reset while many small append requests are in flight. */
export function brokenPipelines(seed: string): Plan {
  return targeted(
    seed,
    {
      shape: { ...CALLERS_ONLY, clients: 4, callers: 8, meanPauseMs: 5 },
      raft: { electionTimeoutMs: 300, snapshotEntries: 1000, appendBytesMax: 200, inflightMessagesMax: 256 },
      profile: { quality: { latency: { minMs: 2, meanMs: 10 } }, syncLatency: { minMs: 0.1, meanMs: 1 }, turnMs: 0.05 },
    },
    (random, seconds) =>
      sequence(random, seconds, [20, 80], (atMs) => [{ kind: 'reset', atMs, forMs: 1, nodes: [random.pick(TRIO)] }]),
  );
}

/** Responses are lost, and the retries reach a node that has just installed a snapshot. */
export function lostAnswers(seed: string): Plan {
  return targeted(
    seed,
    {
      shape: { ...CALLERS_ONLY, clients: 4, callers: 4, meanPauseMs: 5 },
      raft: { electionTimeoutMs: 150, heartbeatIntervalMs: 40, snapshotEntries: 20, trailingEntries: 0 },
    },
    (random, seconds) =>
      sequence(random, seconds, [100, 300], (atMs) => {
        const nodes = [random.chance(0.6) ? LEADER : random.pick(TRIO)];
        return [{ kind: 'kill', atMs, forMs: random.between(5, 200), nodes }];
      }),
  );
}

/** Many large writes and frequent snapshots. `compact` is the weight of compaction; with 0, all history is kept. */
function largeValues(compact: number): Scenario {
  return {
    shape: {
      ...CALLERS_ONLY,
      clients: 3,
      callers: 3,
      keys: 4,
      meanPauseMs: 15,
      weights: { ...NO_OPERATIONS, put: 2, get: 2, range: 1, 'old-read': 1, compact },
      largeValueShare: 0.3,
      largeValueBytesMax: 2 * 1024 * 1024,
    },
    raft: { electionTimeoutMs: 300, heartbeatIntervalMs: 40, snapshotEntries: 20, trailingEntries: 5 },
  };
}

/** No faults. Large values are read after their log entries have been discarded. */
export function largeValuesOutliveTheirEntries(seed: string): Plan {
  return targeted(seed, largeValues(1), () => []);
}

/**
 * No faults, but permissions and passwords change constantly. Network latency is high, so that many changes happen
 * while a request is in flight.
 */
export function rightsComeAndGo(seed: string): Plan {
  return targeted(
    seed,
    {
      shape: { ...CALLERS_ONLY, clients: 2, callers: 4, watchers: 2, users: 2, meanOperationMs: 30, meanPauseMs: 5 },
      raft: { electionTimeoutMs: 300, heartbeatIntervalMs: 40, reads: 'index', snapshotEntries: 1000 },
      profile: { quality: { latency: { minMs: 4, meanMs: 4 } } },
    },
    () => [],
  );
}

/** Members are partitioned for long enough to need a multi-chunk snapshot. */
export function largeSnapshotsAreSent(seed: string): Plan {
  return targeted(seed, largeValues(0), (random, seconds) =>
    sequence(random, seconds, [900, 1200], (atMs) => {
      const cuts = isolate(random.pick(TRIO), TRIO);
      return [{ kind: 'cut', atMs, forMs: 800, shape: 'isolate one', cuts }];
    }),
  );
}

/** One node is down while the other two write. Then one of those loses its disk, and the other is partitioned. */
export function forgetfulVoter(seed: string): Plan {
  return voterLoses(seed, 'new-disk', 12);
}

/** Two of five nodes are down, two others lose their disks, and the fifth is partitioned. Pre-vote is disabled. */
export function forgetfulPair(seed: string): Plan {
  const plan = voterLoses(seed, 'new-disk', 12, QUINTET);
  return { ...plan, scenario: { ...plan.scenario, raft: { ...plan.scenario?.raft, preVote: false } } };
}

/**
 * Like `forgetfulVoter`, but with a bit flip instead of a lost disk. Only a third to a half of the flips damage data
 * that matters.
 */
export function damagedVoter(seed: string): Plan {
  return voterLoses(seed, 'bit-flip', 24);
}

function voterLoses(seed: string, kind: 'new-disk' | 'bit-flip', runSeconds: number, names = TRIO): Plan {
  const minority = (names.length - 1) / 2;
  const plan = targeted(
    seed,
    {
      shape: { ...CALLERS_ONLY, clients: 2, callers: 2, meanPauseMs: 40 },
      raft: { electionTimeoutMs: 150, heartbeatIntervalMs: 40, snapshotEntries: 1000 },
    },
    (random, seconds) =>
      sequence(random, seconds, [3000, 3500], (atMs) => {
        const shuffled = random.shuffled(names);
        const [upToDate] = shuffled.splice(-1) as [string];
        return [
          { kind: 'kill', atMs: atMs + 400, forMs: 600, nodes: shuffled.slice(0, minority) },
          {
            kind: 'cut',
            atMs: atMs + 980,
            forMs: 1000,
            shape: 'isolate the one that knows',
            cuts: isolate(upToDate, names),
          },
          { kind, atMs: atMs + 985, forMs: 10, nodes: shuffled.slice(minority) },
        ];
      }),
    runSeconds,
  );
  return { ...plan, nodes: names.length };
}

/** Returns a plan for ordinary random runs with the given fault families. */
export function drawn(families: Plan['families'], nodes = 3): (seed: string) => Plan {
  return (seed) => ({ seed, nodes, families, seconds: 10 });
}
