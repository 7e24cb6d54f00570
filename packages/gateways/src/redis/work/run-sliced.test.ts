import { expect, test } from 'vitest';
import type { CommandContext } from '../commands/command.ts';
import type { Reply } from '../resp/reply.ts';
import { runSliced } from './run-sliced.ts';
import type { Steps } from './steps.ts';

test('the error of a batch says that the later batches did not run', async () => {
  const context = { transaction: {}, keyspace: {}, holdUntil: () => {} } as unknown as CommandContext;
  function* batches(): Steps<Reply> {
    yield Promise.reject(new Error('the write is kept'));
    return 1;
  }
  await expect(runSliced(context, batches())).rejects.toThrow(/^ERR the write is kept .*later batches did not run/);
});
