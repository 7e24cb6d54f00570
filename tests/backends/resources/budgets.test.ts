/**
 * Bounds the allocated bytes, promises and requests of the main operations. It measures no time. After an intended
 * change, record the counts again with `npm run bench -- cost --record`.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BUDGETED_ROWS, BudgetMeter, overBudget } from '../../../bench/cost/budgets.ts';
import { ROWS, SERVERS } from '../../../bench/cost/rows.ts';
import { Site } from '../../../bench/queue/site.ts';
import { postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { redisPrograms } from '../../servers/redis-server.fixture.ts';

const isInstalled = { postgres: postgresPrograms() !== undefined, redis: redisPrograms().length > 0 };

/** Rare background work, such as a write of statistics, can fall into one pass. A regression shows in every pass. */
const RETRIES = 3;

for (const backend of ['postgres', 'redis'] as const)
  describe.skipIf(!isInstalled[backend])(SERVERS[backend], () => {
    let meter: BudgetMeter;
    beforeAll(async () => {
      meter = new BudgetMeter((await Site.start(SERVERS[backend]))!);
    });
    afterAll(() => meter[Symbol.asyncDispose]());

    test('three more promises in each add() exceed its budget', async () => {
      const counts = await meter.count({ row: 'add', backend, extraPromises: 3 });
      expect(overBudget(backend, 'add', counts)).toHaveProperty('promises');
    });

    for (const row of BUDGETED_ROWS)
      test(`"${ROWS[row].label}" stays within its budget`, { retry: RETRIES }, async () => {
        expect(overBudget(backend, row, await meter.count({ row, backend }))).toEqual({});
      });
  });
