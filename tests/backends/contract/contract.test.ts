/** The rule of the contract that needs a real pool. contract.long.test.ts applies every rule on every server. */
import { describe, expect, test } from 'vitest';
import { describeContract, verify } from '../../contract/contract.fixture.ts';
import { QUEUES } from '../../contract/features.fixture.ts';
import { postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { onPostgres } from './contract-servers.fixture.ts';

describe.skipIf(postgresPrograms() === undefined)('the contract', { concurrent: true }, () => {
  const backend = onPostgres(postgresPrograms()!);
  describeContract(backend(), ['connections']);

  test('the check connections fails when no connection is reserved', async () => {
    const verified = verify(backend({ hidesPool: true }), QUEUES, 'connections', { patienceMs: 3000 });
    await expect(verified).rejects.toThrow(/waited in vain for the handler and its commit/);
  });
});
