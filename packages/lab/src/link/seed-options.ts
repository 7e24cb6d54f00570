import type { Scenario, SeedOptions } from '@quorate/scenarios/core';
import {
  drawn,
  forgetfulVoter,
  leaderWakesAlone,
  type Plan,
  reignsCutShort,
  voterForgets,
} from '@quorate/scenarios/mutants';
import type { LabLink } from './lab-link.ts';
import type { RuleName } from './raft-rules.ts';

/**
 * A scenario that is easy to watch: visible network latency, one slow client and no random faults. Elections take about
 * as long as with the default settings.
 */
const QUIET: Scenario = {
  shape: {
    clients: 1,
    callers: 1,
    keys: 3,
    meanPauseMs: 250,
    weights: {
      put: 3,
      get: 1,
      range: 0,
      delete: 0,
      'compare-and-set': 0,
      'several-keys': 0,
      increment: 0,
      'old-read': 0,
      compact: 0,
      add: 0,
    },
    largeValueShare: 0,
    watchers: 0,
    lessees: 0,
    lockers: 0,
    changesMembers: false,
    transfersLead: false,
    history: {},
  },
  raft: {
    electionTimeoutMs: 600,
    heartbeatIntervalMs: 150,
    preVote: true,
    reads: 'index',
    snapshotEntries: 10_000,
    trailingEntries: 1000,
    inflightMessagesMax: 256,
    appendBytesMax: 1024 * 1024,
  },
  profile: {
    turnMs: 0.05,
    quality: { latency: { minMs: 28, meanMs: 6 }, split: 0 },
    syncLatency: { minMs: 4, meanMs: 2 },
  },
};

/**
 * The fault plan for each rule. They are imported directly, so that the source patches of all mutants stay out of the
 * page's bundle.
 */
const AIMED_AT: Readonly<Record<RuleName, (seed: string) => Plan>> = {
  'vote-twice': voterForgets,
  'acknowledge-before-sync': drawn(['crash']),
  'commit-old-term': reignsCutShort,
  'new-disk-votes': forgetfulVoter,
  'stale-lease-read': leaderWakesAlone,
};

/**
 * Returns the options for `CoreRun` or `runSeed` that reproduce a link's run. A disabled rule is not reproduced,
 * because only the page's worker can disable one.
 */
export function seedOptionsOf({ seed, nodes, seconds, families, without, interventions, rule }: LabLink): SeedOptions {
  if (rule !== undefined) return { ...AIMED_AT[rule.name](seed), interventions, withoutFaults: without };
  const run = { seed, nodes, seconds, interventions };
  return families === undefined
    ? { ...run, families: [], scenario: QUIET }
    : { ...run, families, withoutFaults: without };
}
