// The configuration of `quorate cells`: each cell's database, and the hooks that move a tenant's notes.
import { postgresCellStore } from 'quorate/services/cells';
import { connect, guarded } from './database.mjs';

const pools = { a: connect(process.env.CELL_A), b: connect(process.env.CELL_B) };
const BATCH = 1000;

async function idsIn(cell, tenant) {
  const { rows } = await pools[cell].query('select id from notes where tenant = $1', [tenant]);
  return rows.map((row) => row.id);
}

// Notes are never changed or deleted, so the missing ones are all that differs. Other data needs a change log.
async function catchUp({ tenant, from, to, guard, progress, signal }) {
  const copied = new Set(await idsIn(to, tenant));
  const missing = (await idsIn(from, tenant)).filter((id) => !copied.has(id));
  for (let at = 0; at < missing.length; at += BATCH) {
    signal.throwIfAborted();
    progress(`${at} of ${missing.length} notes`);
    const ids = missing.slice(at, at + BATCH);
    const { rows } = await pools[from].query('select * from notes where tenant = $1 and id = any($2)', [tenant, ids]);
    const insert = 'insert into notes select * from json_populate_recordset(null::notes, $1)';
    await guarded(pools[to], guard, (tx) => tx.query(insert, [JSON.stringify(rows)]));
  }
}

function deleteNotes({ tenant, cell, guard }) {
  return guarded(pools[cell], guard, (tx) => tx.query('delete from notes where tenant = $1', [tenant]));
}

async function checksum(cell, tenant) {
  const sql = "select md5(string_agg(id || md5(text), '' order by id)) from notes where tenant = $1";
  return (await pools[cell].query(sql, [tenant])).rows[0].md5;
}

export default {
  stores: { a: postgresCellStore(pools.a), b: postgresCellStore(pools.b) },
  hooks: {
    async copy(context) {
      await deleteNotes({ ...context, cell: context.to });
      await catchUp(context);
    },
    catchUp,
    verify: async ({ tenant, from, to }) => (await checksum(from, tenant)) === (await checksum(to, tenant)),
    delete: deleteNotes,
    async tenants({ cell }) {
      const { rows } = await pools[cell].query('select distinct tenant from notes');
      return rows.map((row) => row.tenant);
    },
  },
};
