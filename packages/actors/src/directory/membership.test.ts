import { EngineError } from '@quorate/engines';
import { describe, expect, test } from 'vitest';
import { counter, one, times, two } from '../simulation/counter.fixture.ts';
import { type BackendRequest, Fleet, LEASE_MS } from '../simulation/fleet.fixture.ts';

const CLIENT = { clientOnly: true };

describe('a client', () => {
  test('opens no port, and needs none', async () => {
    const { fleet } = await one();
    const client = await fleet.start('c', { counter }, { ...CLIENT, advertise: 'nowhere:9' });
    expect(await client.run((actors) => actors.counter('x').add())).toBe(1);
    expect((await fleet.inspect()).processes[1]).toMatchObject({ status: 'client', address: 'nowhere:0' });
  });

  test('fails at start if it can reach no host', async () => {
    const { fleet } = await one({ advertise: 'a:9' });
    await expect(fleet.start('c', { counter }, CLIENT)).rejects.toMatchObject({ reason: 'unreachable' });
  });

  test('that is unreachable neither keeps a host from starting nor isolates it', async () => {
    const fleet = new Fleet();
    await fleet.start('c', { counter }, CLIENT);
    fleet.world.net.unplug('c');
    const startedAt = fleet.world.nowMs;
    await fleet.start('a', { counter });
    expect(fleet.world.nowMs - startedAt).toBeLessThan(1000);
    await fleet.wait(3 * LEASE_MS);
    expect((await fleet.inspect()).processes.map(({ status }) => status)).toEqual(['active', 'client']);
  });

  test('does not vouch for a host that the other hosts cannot reach', async () => {
    const { fleet } = await one({ advertise: 'a:9' });
    const b = fleet.launch('b', { counter });
    fleet.launch('c', { counter }, CLIENT);
    fleet.world.net.partition(['a'], ['b']);
    await expect(fleet.settle(b.started)).rejects.toMatchObject({ reason: 'unreachable' });
  });

  test('that starts first does not choose the number of shards', async () => {
    const fleet = new Fleet();
    const client = await fleet.start('c', { counter }, { ...CLIENT, shards: 256 });
    const calls = client.begin((actors) => Promise.all(times(8, (id) => actors.counter(`${id}`).add())));
    await fleet.start('a', { counter });
    expect(await fleet.settle(calls)).toEqual(times(8, () => 1));
    expect((await fleet.inspect()).shards).toHaveLength(8);
    await expect(fleet.start('b', { counter }, { shards: 16 })).rejects.toMatchObject({ code: 'mismatch' });
  });

  test('does not end the lease of a paused host, and starts although that host has expired', async () => {
    const { fleet, a } = await one();
    const { id } = (await fleet.inspect()).processes[0]!;
    a.node.pause();
    await fleet.wait(2 * LEASE_MS);
    await fleet.start('c', { counter }, { ...CLIENT, ttlMs: 500 });
    await fleet.wait(2 * LEASE_MS);
    expect((await fleet.inspect()).processes[0]).toMatchObject({ id, status: 'expired', shards: 8 });
  });
});

describe('a lease', () => {
  test.each([
    { downMs: 86_400_000, waitsMs: [0, 200] },
    { downMs: LEASE_MS / 2, waitsMs: [LEASE_MS / 4, LEASE_MS * 0.75] },
  ])(
    'of a process that crashed $downMs ms ago delays the next only until it has expired',
    async ({ downMs, waitsMs }) => {
      const { fleet, a } = await one();
      a.node.kill();
      await fleet.wait(downMs);
      const startedAt = fleet.world.nowMs;
      const b = fleet.launch('b', { counter });
      expect(await fleet.settle(b.started.then(() => b.actors.counter('x').add()))).toBe(1);
      expect(fleet.world.nowMs - startedAt).toSatisfy(
        (tookMs: number) => tookMs >= waitsMs[0]! && tookMs <= waitsMs[1]!,
      );
    },
  );

  test('of a connected process outlasts an outage of the backend', async () => {
    const { fleet, a, b } = await two();
    const ids = async () => (await fleet.inspect()).processes.map(({ id }) => id);
    const before = await ids();
    for (const each of [a, b]) each.fate = () => ({ loses: 'request' });
    await fleet.wait(3 * LEASE_MS);
    a.fate = () => undefined;
    await fleet.wait(LEASE_MS / 4);
    b.fate = () => undefined;
    await fleet.wait(LEASE_MS);
    expect(await ids()).toEqual(before);
  });
});

describe('while the backend refuses all writes because it is full', () => {
  const refusal = new EngineError('unavailable', 'full', { reason: 'no-space', outcome: 'not-applied' });
  const full = ({ method }: BackendRequest) => (/put|commit|claim/.test(method) ? { refusal } : undefined);

  test('a start fails without waiting for space', async () => {
    const { fleet } = await one();
    const startedAt = fleet.world.nowMs;
    const b = fleet.launch('b', { counter });
    b.fate = full;
    await expect(fleet.settle(b.started)).rejects.toBe(refusal);
    expect(fleet.world.nowMs - startedAt).toBeLessThan(200);
  });

  test('close() ends after its timeout, although a call cannot commit', async () => {
    const { fleet, a } = await one();
    a.fate = full;
    const call = a.begin((actors) => actors.counter('x').add());
    await fleet.wait(100);
    const startedAt = fleet.world.nowMs;
    await a.run(() => a.shared.close());
    expect(fleet.world.nowMs - startedAt).toBeLessThan(10_200);
    await expect(fleet.settle(call)).rejects.toMatchObject({ code: 'closed' });
  });
});
