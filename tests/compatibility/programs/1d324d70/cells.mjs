/** Checks the routing table of cells, and resumes an interrupted move. */
import { readFileSync } from 'node:fs';
import pg from 'pg';
import { memory as memoryBackend } from 'quorate/engines/memory';
import { cell, cellControl, cellRouter, postgresCellStore } from 'quorate/services/cells';
import { same, sameAsRecorded } from '../support/checks.mjs';
import { newDatabase } from '../support/servers.mjs';
import { TEXT } from '../support/values.mjs';
import { serve } from './serve.mjs';

const TENANTS = ['acme', 'half', TEXT, ...Array.from({ length: 20 }, (_, n) => `tenant-${n}`)];

/**
 * The tenants have no data. The dump has the tables of both cells, so cell b gets a copy of it in which its table has
 * the usual name.
 */
export async function cells(shared, pool, directory, { status, homes }) {
  const rename = 'drop table quorate_cell; alter table cell_b rename to quorate_cell';
  const poolOfB = new pg.Pool({
    connectionString: await newDatabase('cell_b', readFileSync(`${directory}/dump.sql`, 'utf8'), rename),
  });
  const stores = { a: postgresCellStore(pool), b: postgresCellStore(poolOfB) };
  const control = cellControl(shared, {
    stores,
    hooks: { copy() {}, verify: () => true, delete() {} },
    graceMs: 0,
    deleteAfterMs: 0,
    ttlMs: 2000,
  });
  const homeOf = (tenant) => homes[TENANTS.indexOf(tenant)];
  const owners = (tenant) =>
    Promise.all(['a', 'b'].map(async (name) => ((await cell(stores[name]).owns(tenant)) ? name : ''))).then((names) =>
      names.join(''),
    );
  sameAsRecorded('the cells', await control.status(), { ...status, isInterrupted: true });
  same('the routing table', await Promise.all(TENANTS.map((tenant) => control.locate(tenant))), homes);
  same('what the cells own', await Promise.all(TENANTS.map(owners)), homes);

  // This control plane has no table, so the router starts from its file.
  const empty = await memoryBackend();
  const enough = new AbortController();
  const servers = await Promise.all(
    ['a', 'b'].map((name, at) => serve(35671 + at, (_, response) => response.end(name))),
  );
  const router = await cellRouter(empty, {
    tenant: { header: 'x-tenant' },
    tableFile: `${directory}/cells.json`,
    signal: enough.signal,
  });
  await router.listen({ port: 35673 });
  const routed = TENANTS.filter((tenant) => tenant !== TEXT);
  const route = async (tenant) => (await fetch('http://127.0.0.1:35673', { headers: { 'x-tenant': tenant } })).text();
  same('the file of a router', await Promise.all(routed.map(route)), routed.map(homeOf));
  enough.abort();
  for (const server of servers) server.close();
  await empty.close();

  await control.resume();
  const other = (tenant) => (homeOf(tenant) === 'a' ? 'b' : 'a');
  await control.move('acme', other('acme'));
  for (const tenant of ['half', 'acme'])
    same(`the move of ${tenant}`, [await control.locate(tenant), await owners(tenant)], [other(tenant), other(tenant)]);
  await poolOfB.end();
}
