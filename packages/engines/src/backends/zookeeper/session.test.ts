import { expect, test, vi } from 'vitest';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { Connection } from './connection.ts';
import { Session } from './session.ts';
import { nextXid, Op } from './wire.ts';

test('a server that lags behind what another session has seen is confirmed through a quorum', async () => {
  using open = vi.spyOn(Connection, 'open');
  const access = { addresses: [{ host: '127.0.0.1', port: 0 }], prefix: '/q', seen: { zxid: 0n }, async check() {} };
  const confirmationsAt = async (zxid: bigint): Promise<number> => {
    const ask = async (_type: number, _write: unknown, read: (reader: null, at: bigint) => unknown) => read(null, zxid);
    open.mockResolvedValue({ connection: { isClosed: false, ask }, credentials: { id: 1n, timeoutMs: 1000 } } as never);
    const session = new Session(access as never, 1000, {
      clock: { monotonic: () => 0 },
      reportMs: 100,
      idlePart: 0.25,
    } as never);
    const confirm = vi.spyOn(session, 'confirm').mockResolvedValue(undefined);
    await session.sync();
    return confirm.mock.calls.length;
  };
  expect([await confirmationsAt(9n), await confirmationsAt(9n), await confirmationsAt(7n)]).toEqual([0, 0, 1]);
});

test('a read after a slow sync uses the same connection', async () => {
  using open = vi.spyOn(Connection, 'open');
  let now = 0;
  const ask = async (): Promise<bigint> => {
    now += 300;
    return 1n;
  };
  const connection = { isClosed: false, isIdle: true, close() {}, ask };
  open.mockResolvedValue({ connection, credentials: { id: 1n, timeoutMs: 1000 } } as never);
  const access = { addresses: [{ host: '127.0.0.1', port: 0 }], prefix: '/q', seen: { zxid: 0n }, async check() {} };
  const session = new Session(access as never, 1000, {
    clock: { monotonic: () => now },
    reportMs: 100,
    idlePart: 0.25,
  } as never);
  await session.sync();
  await session.data('/q/x');
  expect(open).toHaveBeenCalledOnce();
});

test('a session that has moved reads nothing before its new server has caught up', async () => {
  using open = vi.spyOn(Connection, 'open');
  const asked: number[] = [];
  const connection = { isClosed: true, ask: async (type: number) => asked.push(type) };
  open.mockResolvedValue({ connection, credentials: { id: 1n, timeoutMs: 1000 } } as never);
  const access = { async check() {}, addresses: [{ host: '127.0.0.1', port: 0 }] };
  const session = new Session(access as never, 1000, { clock: { monotonic: () => 0 }, idlePart: 1 } as never);
  await session.stat('/q');
  await session.children('/q');
  expect(asked).toEqual([Op.exists, Op.sync, Op.getChildren]);
});

test('request ids wrap around to 1', () => {
  expect([0, 2 ** 31 - 2, 2 ** 31 - 1].map(nextXid)).toEqual([1, 2 ** 31 - 1, 1]);
});

test.each([
  ['no-response', true],
  ['connection-closed', false],
] as const)(
  'a session whose handshakes fail with %s for its whole timeout is abandoned: %s',
  async (reason, isOver) => {
    using open = vi.spyOn(Connection, 'open');
    const connection = { isClosed: true, ask: async () => {} };
    open.mockResolvedValueOnce({ connection, credentials: { id: 1n, timeoutMs: 4000 } } as never);
    open.mockRejectedValue(new EngineError('unavailable', 'cannot connect', { reason }));
    const access = { async check() {}, addresses: [{ host: '127.0.0.1', port: 0 }] };
    const session = new Session(access as never, 4000, { clock: { monotonic: () => 0 }, idlePart: 1 } as never);
    await session.stat('/q');
    for (let i = 0; i < 5; i++) await expect(session.stat('/q')).rejects.toMatchObject({ code: 'unavailable' });
    expect([session.isOver, open.mock.calls.length]).toEqual([isOver, isOver ? 4 : 6]);
  },
);
