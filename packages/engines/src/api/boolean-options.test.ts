import { expect, test, vi } from 'vitest';
import { memory } from '../backends/memory/index.ts';
import { type PostgresClient, postgres } from '../backends/postgres/index.ts';
import { idempotency } from '../integrations/http/idempotency.ts';

test('a switch that does the opposite of what its text says is a warning', () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const client = { query: async () => ({ rows: [], rowCount: 0 }) } as PostgresClient;
  for (const given of [true, false, undefined, 'true', 'false'] as never[]) {
    idempotency(memory(), { required: given });
    postgres(client, { prepares: given });
  }
  expect(warn.mock.calls.map(([text]) => text)).toEqual([
    expect.stringMatching(/^required .*true.* is treated as false/),
    expect.stringMatching(/^prepares .*false.* is treated as true/),
  ]);
});
