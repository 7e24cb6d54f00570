/** Marks the calls of the stores that `max_page_count` refuses. See `access/page-limit.ts`. */
import type { Backend } from '../../ports/backend.ts';
import { isNewWorkEntry, isNewWorkRecord } from '../support/new-work.ts';
import type { Database } from './access/database.ts';
import type { NewWork } from './access/page-limit.ts';
import type { SqliteDatabase } from './driver/connection.ts';

type Stores = Required<Pick<Backend<SqliteDatabase>, 'leases' | 'records' | 'logs' | 'actors' | 'queues' | 'streams'>>;

export function markNewWork(database: Database, { leases, records, logs, actors, queues, streams }: Stores): void {
  const marked =
    <P extends unknown[], T>(call: (...parameters: P) => T, isNew: (parameters: P) => NewWork) =>
    (...parameters: P): T =>
      database.marking(isNew(parameters), () => call(...parameters));
  leases.acquire = marked(leases.acquire.bind(leases), ([{ isNewWork }]) => isNewWork === true);
  records.put = marked(records.put.bind(records), ([key, value, ifRevision, under]) =>
    isNewWorkRecord(key, value, ifRevision, under),
  );
  logs.append = marked(logs.append.bind(logs), ([, position]) => isNewWorkEntry(position));
  // A commit that only removes or rewrites actors needs no further page, so it passes.
  actors.commit = marked(actors.commit.bind(actors), () => 'if-growing');
  queues.add = marked(queues.add.bind(queues), () => true);
  streams.append = marked(streams.append.bind(streams), () => true);
}
