/**
 * A process that hosts actors. Arguments: the port of PostgreSQL, the options as JSON, and a number of actors to load.
 */
import pg from 'pg';
import { startActors } from 'quorate/actors';
import { postgres } from 'quorate/engines/postgres';
import { CALLERS, counter, drive } from './load.ts';

const [port, options, count] = process.argv.slice(2);
const pool = new pg.Pool({ host: '127.0.0.1', port: Number(port), user: 'postgres' });
const actors = await startActors(postgres(pool), { counter }, JSON.parse(options!));
process.once('disconnect', () => process.exit());

function usedBytes(): number {
  globalThis.gc!();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

if (count === undefined) process.send!(0);
else {
  await actors.counter('first').add();
  const before = usedBytes();
  const load = { prefix: '', actors: Number(count), callsMax: Number(count), forMs: Number.POSITIVE_INFINITY };
  await drive(load, CALLERS, (id) => actors.counter(id).add());
  process.send!((usedBytes() - before) / load.actors);
}
