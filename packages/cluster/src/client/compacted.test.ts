import { expect, test } from 'vitest';
import { SimCluster } from '../node/cluster.fixture.ts';
import { CompactedError } from './index.ts';
import { get, put } from './operations.ts';

test('reports the first available revision when a compacted one is requested', async () => {
  await new SimCluster().run(async (app) => {
    const client = await app.connect();
    for (let i = 0; i < 6; i++) await client.put('a', String(i));
    const { revision: last } = await client.range('a');
    const compactRevision = last - 1;
    await client.compact(compactRevision);
    const revision = last - 3;
    const calls = [
      () => client.get('a', { revision }),
      () => client.range({ prefix: '' }, { revision }),
      () => client.scan({ prefix: '' }, { revision }).next(),
      () => client.txn({ if: [], then: [put('b', ''), get('a', { revision })], else: [get('a', { revision: last })] }),
      () => client.compact(revision),
      () => client.watch('a', { fromRevision: revision }).next(),
    ];
    for (const call of calls) {
      const error = await call().then(
        () => undefined,
        (reason: unknown) => reason,
      );
      expect(error).toBeInstanceOf(CompactedError);
      expect(error).toMatchObject({ requestedRevision: revision, compactRevision, outcome: 'not-applied' });
    }
    expect((await client.get('a', { revision: compactRevision }))?.modRevision).toBe(compactRevision);
  });
});
