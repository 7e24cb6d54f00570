/** An inspection client for simulated processes. */

import { DataClient } from '../inspection/data-client.ts';
import type { InspectionRequest, InspectionResponses } from '../inspection/protocol.ts';
import type { SimApps } from './apps.fixture.ts';

/** Sends an inspection request to process `a`. */
export async function asked<Q extends InspectionRequest>(
  apps: SimApps,
  question: Q,
): Promise<InspectionResponses[Q['ask']]> {
  const operator = apps.world.node('operator');
  if (!operator.isRunning) operator.start(async () => {});
  await apps.world.run({ forMs: 1 });
  return apps.world.settle(
    operator.call(async (env) => {
      using client = await DataClient.connect(env, { host: 'a', port: 7500 });
      return await client.ask(question);
    }),
  );
}
