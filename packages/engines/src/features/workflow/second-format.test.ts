import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { defineRecorded } from './recorded.fixture.ts';
import type { WorkflowHistory } from './replay.ts';
import { simulated } from './workflow.fixture.ts';

const histories: WorkflowHistory[] = JSON.parse(
  readFileSync(new URL('testdata/format-2.json', import.meta.url), 'utf8'),
);

test('runs that were stored in the second format replay to the same end', () =>
  simulated(async ({ shared }) => {
    const ends: Record<string, unknown> = {};
    const { orders } = defineRecorded(shared, (id, end) => {
      ends[id] = end;
    });
    expect((await orders.replay(histories)).mismatches).toEqual([]);
    expect(ends).toEqual({
      paid: ['shelf 3', { amount: 20 }, ['sent lamp', 'sent lamp'], 'sleep'],
      unpaid: 'Error: not paid',
      lost: expect.stringContaining('no such item'),
      cancelled: expect.stringContaining('cancelled'),
    });
  }));
