import type { Trial } from '../trial.ts';
import { actors } from './actors.ts';
import { cells } from './cells.ts';
import { channels } from './channels.ts';
import { consensus } from './consensus.ts';
import { crdt } from './crdt.ts';
import { detection } from './detection/detection.ts';
import { discovery } from './discovery.ts';
import { election } from './election/election.ts';
import { gossip } from './gossip.ts';
import { ids } from './ids.ts';
import { integrity } from './integrity.ts';
import { leases } from './leases/leases.ts';
import { log } from './log.ts';
import { partitioning } from './partitioning.ts';
import { quorum } from './quorum.ts';
import { replication } from './replication/replication.ts';
import { resilience } from './resilience/resilience.ts';
import { sketches } from './sketches.ts';
import { time } from './time.ts';
import { transactions } from './transactions/transactions.ts';

/** All trials, by pattern family and then by kernel name. */
export const subjects: Readonly<Record<string, Readonly<Record<string, Trial>>>> = {
  actors,
  cells,
  channels,
  consensus,
  crdt,
  detection,
  discovery,
  election,
  gossip,
  ids,
  integrity,
  leases,
  log,
  partitioning,
  quorum,
  replication,
  resilience,
  sketches,
  time,
  transactions,
};
