/**
 * Injects faults into six processes continuously. For a longer run: `MINUTES=60 npm run test:long --
 * tests/chaos/shared-data`.
 */
import { expect, test } from 'vitest';
import { injectFaults, pause, Trial } from './trial.ts';

const MINUTES = Number(process.env['MINUTES'] ?? 10);
/** A dead process is replaced after a minute. The next crash must wait until then. */
const REPLACED_MS = 75_000;

test(
  `${MINUTES} minutes of faults lose no acknowledged write and cause no false departures`,
  async () => {
    await using trial = new Trial(20);
    await trial.start(6);
    const end = performance.now() + MINUTES * 60_000;
    for (let round = 1; performance.now() < end; round++) {
      await trial.untilAcknowledged(100);
      await injectFaults(trial, 4000);
      await pause(REPLACED_MS);
      expect(await trial.missing()).toEqual([]);
      expect(trial.falseDepartures).toEqual([]);
      await trial.start(1);
      console.info(
        `round ${round}: ${trial.staying.map(({ acknowledged }) => acknowledged.length).join(' + ')} additions`,
      );
    }
  },
  MINUTES * 60_000 + 600_000,
);
