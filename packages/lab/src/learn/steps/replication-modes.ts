import type { ReplicationMode } from '@quorate/patterns/replication';
import type { InstantExperiment } from '../experiment.ts';
import { ReplicatedLog } from './models/replicated-log.ts';

const ORDERS = 100;
const EVERY_MS = 10;

const MODES: readonly ReplicationMode[] = [
  { kind: 'asynchronous' },
  { kind: 'semi-synchronous', followers: 1 },
  { kind: 'synchronous', copiesMin: 3 },
];

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'A shop stores its orders on three servers in three cities. The leader accepts an order, acknowledges it, and replicates it to its two followers. A hundred orders arrive within a second. Then the leader is destroyed.',
  question: {
    text: 'All hundred orders were acknowledged. How many are lost?',
    answers: ['None', 'The last few', 'All of them'],
  },
  controls: [
    {
      kind: 'choice',
      label: 'The leader acknowledges when',
      options: ['it has the order (asynchronous)', 'one follower has it too', 'both followers have it (synchronous)'],
      start: 0,
    },
  ],
  hint: 'Wait for one follower. What does the customer notice?',
  run(mode) {
    const sites = new ReplicatedLog(MODES[mode!]!);
    for (let i = 0; i < ORDERS; i++) sites.events.after(100 + i * EVERY_MS, () => sites.append());
    sites.events.runUntil(100 + ORDERS * EVERY_MS - 5);
    sites.destroyLeader();
    sites.events.runUntil(3000);
    const saved = sites.acknowledged;
    const lost = Math.max(0, saved - sites.endOf(sites.successor!));
    const waitMs = Math.round(sites.waits.reduce((sum, ms) => sum + ms, 0) / saved);
    return {
      summary: `${saved} orders were acknowledged, and ${lost} of them are lost. An acknowledgement took ${waitMs} ms on average.`,
      figures: [
        [`${lost}`, 'acknowledged but lost'],
        [`${waitMs} ms`, 'write latency'],
      ],
      answer: lost === 0 ? 0 : lost < saved ? 1 : 2,
      picture: {
        kind: 'dots',
        groups: [
          { count: saved - lost, look: 'good', text: 'stored' },
          { count: lost, look: 'bad', text: 'acknowledged but lost' },
          { count: ORDERS - saved, look: 'soft', text: 'not acknowledged' },
        ],
      },
    };
  },
  why: 'With asynchronous replication, orders that have not reached a follower are lost with the leader. Waiting for one follower makes the acknowledgement reliable, and adds a round trip to every write. Waiting for both also survives the loss of two servers. Many databases replicate asynchronously by default.',
  sources: [
    { name: 'LogReplica', path: 'packages/patterns/src/replication/log/log-replica.ts' },
    { name: 'Failover', path: 'packages/patterns/src/replication/log/failover.ts' },
  ],
};
