import { expect, test } from 'vitest';
import { type Instant, Instant as instants } from '../../base/index.ts';
import { FlexibleQuorum } from '../../quorum/index.ts';
import { NodeId } from './ballot.ts';
import { majorityConfiguration } from './caspaxos/configuration.ts';
import { collectionOf, GarbageCollection } from './caspaxos/garbage-collection.ts';
import { growthSteps, MembershipChange } from './caspaxos/membership-change.ts';
import { SoloProposer } from './caspaxos/solo.fixture.ts';
import { Solo as Replica } from './multi-paxos/solo.fixture.ts';
import { Proposer } from './single-decree/proposer.ts';

const [one, two] = [NodeId.of(1), NodeId.of(2)];
const tick = { kind: 'tick' } as const;

const KERNELS: Readonly<Record<string, (now: Instant) => void>> = {
  'a proposer of one value': (now) =>
    new Proposer<string>({
      self: one,
      quorums: new FlexibleQuorum({ members: [one], prepare: 1, accept: 1 }),
      random: () => 0.5,
    }).step(tick, now, []),
  'a replica of a log': (now) => new Replica().kernel.step(tick, now, []),
  'a proposer of registers': (now) => new SoloProposer().proposer.step(tick, now, []),
  'a collection of tombstones': (now) =>
    new GarbageCollection(
      { proposers: [one], acceptors: [two] },
      collectionOf([{ key: 'x', ballot: { round: 1, node: one } }]),
    ).step(tick, now, []),
  'a change of acceptors': (now) =>
    new MembershipChange({ proposers: [one] }, growthSteps(majorityConfiguration(1, [one]), two)).step(tick, now, []),
};

test.each(Object.entries(KERNELS))('%s rejects a non-finite time', (_name, stepAt) => {
  stepAt(instants.of(5));
  for (const now of [Number.NaN, Number.POSITIVE_INFINITY])
    expect(() => stepAt(instants.of(now))).toThrow('now must be a finite number of milliseconds');
});
