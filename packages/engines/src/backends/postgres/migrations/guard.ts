/** The guard of version 11. `Migration.guard` explains the method. */
import type { MigrationStep } from '../../sql/migrations.ts';
import type { Tables } from '../schema.ts';
import { forEach, oidOf } from './steps.ts';

/**
 * One transaction renames all columns, and drops the functions whose names have changed. It spares the tables of a
 * later schema in `search_path`, which the migration is about to hide.
 */
export function guardOfVersion11({ migration }: Tables): MigrationStep {
  const home = `(select relnamespace from pg_class where oid = ${oidOf(migration)})`;
  return forEach(
    'guard against earlier releases',
    `select format('alter table %s rename %I to %I', c.oid::regclass, former, renamed) from (values
      ('quorate_queue_job', 'key_limit', 'key_slots'),
      ('quorate_queue_job', 'claim_id', 'last_claim'),
      ('quorate_queue_job', 'started_at', 'last_start'),
      ('quorate_stream_event', 'append_id', 'append_key')
    ) renames (owner, former, renamed)
    join pg_class c on relname = owner and relnamespace = ${home} join pg_attribute on attrelid = c.oid and attname = former
    union all select format('drop function %s', oid::regprocedure) from pg_proc where pronamespace = ${home} and proname in (
      'quorate_stream_append', 'quorate_stream_number', 'quorate_stream_load', 'quorate_stream_swap', 'quorate_stream_exchange')`,
  );
}
