import { expect, test } from 'vitest';
import { Network } from './network.ts';
import { injectFaults, Trial } from './trial.ts';

const { unavailableReason } = Network;
if (unavailableReason !== undefined) console.info(`network namespaces are unavailable: ${unavailableReason}`);

test.skipIf(unavailableReason !== undefined)(
  'network namespaces: joins, leaves, crashes, pauses and partitions lose no acknowledged write and cause no false departures',
  async () => {
    await using trial = new Trial(100);
    await trial.start(4);
    await trial.untilAcknowledged(10);
    await injectFaults(trial, 2000);
    expect(await trial.missing()).toEqual([]);
    expect(trial.falseDepartures).toEqual([]);
  },
);
