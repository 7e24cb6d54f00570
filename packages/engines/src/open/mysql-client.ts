/** A `mysql2` pool from a URL. An application gets the driver's pool size, and a command a small pool. */
import type { Socket } from 'node:net';
import { lacksField } from '../backends/support/drivers/driver-versions.ts';
import type { Access, Module } from './access.ts';
import { uriForMysql2 } from './mysql-uri.ts';
import type { QueryTimeout } from './query-timeout.ts';

interface Connection {
  readonly stream: Socket;
  /** Private. The command that awaits its response. */
  readonly _command?: unknown;
  addCommand(command: unknown): unknown;
  query(text: string, done: () => void): void;
}

export function withMysql2(library: Module, { url, timeoutMs, command }: Access, timeout: QueryTimeout): Module {
  const pool = library.createPool({
    uri: uriForMysql2(url),
    connectTimeout: timeoutMs,
    ...(command && { connectionLimit: 2 }),
  });
  pool.on('connection', (connection: Connection) => {
    if (!('_command' in connection))
      return void (connection as Connection).stream.destroy(
        lacksField('mysql2', '_command', 'limit the wait for a response'),
      );
    const addCommand = connection.addCommand.bind(connection);
    connection.addCommand = (next) => {
      if (connection.stream.timeout !== timeout.ms) connection.stream.setTimeout(timeout.ms);
      return addCommand(next);
    };
    // The driver's own timeout rejects the query, but returns the dead connection to the pool.
    connection.stream.on('timeout', () => {
      if (!connection._command) return;
      const error = new Error(`no response within the query_timeout of ${connection.stream.timeout} ms`);
      connection.stream.destroy(Object.assign(error, { code: 'ETIMEDOUT' }));
    });
    if (command === undefined) return;
    // A session that is waiting for a table lock does not notice that its client has gone, so the server times it out.
    const seconds = Math.ceil(timeoutMs / 1000) + 1;
    connection.query(`set lock_wait_timeout = cast(least(@@lock_wait_timeout, ${seconds}) as unsigned)`, () => {});
  });
  return pool;
}
