import { EventEmitter } from 'node:events';
import { expect, test, vi } from 'vitest';
import { Faults } from './faults.ts';

test('a client that goes on without its database is warned of', () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const client = new EventEmitter().on('error', () => {});
  Faults.of(client);
  for (const said of ['NOAUTH not at all', 'ERR max number of clients reached', 'NOPERM not this'])
    client.emit('error', Object.assign(new Error(said), { command: { name: 'select' } }));
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/goes on in 0.*NOPERM/), { code: 'QUORATE_POOL' }]]);
});
