import type { Commands } from './command.ts';
import { bitmaps } from './data/bitmaps.ts';
import { blockingPops } from './data/blocking-pops.ts';
import { hashes } from './data/hashes.ts';
import { keys } from './data/keys.ts';
import { lists } from './data/lists.ts';
import { sets } from './data/sets.ts';
import { sortedSetAlgebra } from './data/sorted-set-algebra.ts';
import { sortedSetRanges } from './data/sorted-set-ranges.ts';
import { sortedSets } from './data/sorted-sets.ts';
import { strings } from './data/strings.ts';
import { admin } from './server/admin.ts';
import { clients } from './server/clients.ts';
import { cluster } from './server/cluster.ts';
import { commandInfo } from './server/command-info.ts';
import { connection } from './server/connection.ts';
import { pubsub } from './server/pubsub.ts';
import { scripting } from './server/scripting.ts';
import { transactions } from './server/transactions.ts';
import { unsupportedCommands } from './server/unsupported.ts';

export const commands: Commands = Object.assign(
  Object.create(null),
  connection,
  clients,
  pubsub,
  admin,
  cluster,
  keys,
  strings,
  bitmaps,
  hashes,
  sets,
  lists,
  sortedSets,
  sortedSetRanges,
  sortedSetAlgebra,
  blockingPops,
  transactions,
  unsupportedCommands,
  scripting(() => commands),
  commandInfo(() => commands),
);
