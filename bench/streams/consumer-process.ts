/**
 * Consumes for `across-processes.ts`. It reports when it has handled an event that asks for that, on the monotonic clock
 * that all processes of a machine share, and answers a total with the number of events that are missing.
 */
import { EVENTS_MAX } from './across-processes.ts';
import { IMPLEMENTATIONS } from './endpoints.ts';
import { Tally } from './tally.ts';

const [index, url] = process.argv.slice(2);
const tally = new Tally(EVENTS_MAX);
const endpoint = await IMPLEMENTATIONS[Number(index)]!.open(url!);
endpoint.consume((body) => {
  if (body.isTimed) process.send!(String(process.hrtime.bigint()));
  tally.add(body);
});
process.on('message', async (total: number) => process.send!(await tally.missingOf(total)));
process.on('disconnect', () => process.exit());
