import type { Commands } from './command.ts';
import { bits } from './data/bitmaps.ts';
import { blocking } from './data/blocking-pops.ts';
import { hashes } from './data/hashes.ts';
import { keys } from './data/keys.ts';
import { lists } from './data/lists.ts';
import { sets } from './data/sets.ts';
import { scoreAlgebra } from './data/sorted-set-algebra.ts';
import { scoreRanges } from './data/sorted-set-ranges.ts';
import { sortedSets } from './data/sorted-sets.ts';
import { strings } from './data/strings.ts';
import { operation } from './server/admin.ts';
import { clients } from './server/clients.ts';
import { cluster } from './server/cluster.ts';
import { description } from './server/command-info.ts';
import { connection } from './server/connection.ts';
import { subscribing } from './server/pubsub.ts';
import { scripting } from './server/scripting.ts';
import { transactions } from './server/transactions.ts';
import { refused } from './server/unsupported.ts';

export const commands: Commands = Object.assign(
  Object.create(null),
  connection,
  clients,
  subscribing,
  operation,
  cluster,
  keys,
  strings,
  bits,
  hashes,
  sets,
  lists,
  sortedSets,
  scoreRanges,
  scoreAlgebra,
  blocking,
  transactions,
  refused,
  scripting(() => commands),
  description(() => commands),
);
