/** Reports when its handler starts, on the monotonic clock that all processes of a machine share. */
import pg from 'pg';
import { postgres } from 'quorate/engines/postgres';

const shared = postgres(new pg.Pool({ connectionString: process.argv[2]! }));
shared.stream('orders').consume('latency', () => process.send!(String(process.hrtime.bigint())));
process.on('disconnect', () => process.exit());
