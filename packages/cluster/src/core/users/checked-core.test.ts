import { expect, test, vi } from 'vitest';
import { coreError } from '../../protocol/messages.ts';
import { CheckedCore } from './checked-core.ts';

test('a node with an empty disk catches up before it permits an administrative request', async () => {
  const users = { authRevision: 1, isUnknown: true };
  const core = {
    barrier: async () => Object.assign(users, { authRevision: 5, isUnknown: false }),
    moveLeader: vi.fn(),
  };
  const access = { isPending: false, toAdministration: () => (users.isUnknown ? undefined : coreError('user-empty')) };
  const checked = new CheckedCore({ core, users, access } as never);
  await expect(checked.moveLeader(0)).rejects.toMatchObject({ code: 'user-empty' });
  expect(core.moveLeader).not.toHaveBeenCalled();
});
