import type { MessageType } from '../protobuf/message.ts';
import * as auth from './auth.ts';
import * as cluster from './cluster.ts';
import * as election from './election.ts';
import * as health from './health.ts';
import * as kv from './kv.ts';
import * as lease from './lease.ts';
import * as lock from './lock.ts';
import * as maintenance from './maintenance.ts';
import * as watch from './watch.ts';

/** All message types, by their names in the `.proto` files. */
export const CATALOGUE: ReadonlyMap<string, MessageType<object>> = new Map(
  [kv, watch, lease, cluster, maintenance, auth, health, lock, election]
    .flatMap((module): unknown[] => Object.values(module))
    .filter((value): value is MessageType<object> => typeof value === 'object' && value !== null && 'readInto' in value)
    .map((type) => [type.name, type]),
);
