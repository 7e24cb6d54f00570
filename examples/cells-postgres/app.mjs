// One process of a cell: `node app.mjs DATABASE_URL PORT`. A cell can have any number of them.
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { cell, postgresCellStore, WrongCellError } from 'quorate/services/cells';
import { connect, guarded, SCHEMA } from './database.mjs';

const [url, port] = process.argv.slice(2);
const pool = connect(url);
await pool.query(SCHEMA);
const local = cell(postgresCellStore(pool));

async function handle(request) {
  const { tenant } = local; // a real application must also authenticate the caller
  const [sql, values] =
    request.method === 'POST'
      ? ['insert into notes (tenant, text) values ($1, $2) returning text', [tenant, await text(request)]]
      : ['select text from notes where tenant = $1', [tenant]];
  const { rows } = await guarded(
    pool,
    (tx) => local.guard(tx),
    (tx) => tx.query(sql, values),
  );
  return rows.map((row) => row.text);
}

const server = createServer((request, response) =>
  local.middleware(request, response, async () => {
    try {
      response.end(`${JSON.stringify(await handle(request))}\n`);
    } catch (error) {
      // After a WrongCellError the response carries a header that makes the router send the request again.
      if (!(error instanceof WrongCellError)) console.error(error);
      response.writeHead(error.statusCode ?? 500).end();
    }
  }),
);
server.listen(Number(port), '127.0.0.1', () => console.log(`listening on port ${server.address().port}`));
