// The database of one cell: a table of notes.
import pg from 'pg';

export function connect(url) {
  const pool = new pg.Pool({ connectionString: url });
  pool.on('error', (error) => console.error(`an idle connection failed: ${error.message}`));
  return pool;
}

// Ids are UUIDs, because a sequence would produce the same ids in every cell.
export const SCHEMA = `create table if not exists notes (
  tenant text not null,
  id uuid not null default gen_random_uuid(),
  text text not null,
  primary key (tenant, id)
)`;

/** Runs `work` in a transaction that starts with `guard`. */
export async function guarded(pool, guard, work) {
  const tx = await pool.connect();
  const ignore = () => {}; // the failing query reports a broken connection
  tx.on('error', ignore);
  try {
    await tx.query('begin');
    await guard(tx);
    const result = await work(tx);
    await tx.query('commit');
    return result;
  } catch (error) {
    await tx.query('rollback').catch(ignore);
    throw error;
  } finally {
    tx.off('error', ignore).release();
  }
}
