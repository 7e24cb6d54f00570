import { encodeInstanceRecord, type ServiceInstanceFields, serviceInstance } from '@quorate/patterns/discovery';
import { describe, expect, test } from 'vitest';
import type { AttemptOutcome } from './balancer/outcome.ts';
import type { Mesh } from './mesh.ts';
import type { RoutingOptions } from './options.ts';
import { deploymentsUnderFaults } from './registry/deployments.fixture.ts';
import { localAddress } from './registry/local-address.ts';
import { type SimulatedRegistry, withRegistry } from './registry/simulated-registry.fixture.ts';

const at = (port: number) => ({ address: 'host', port, ttlMs: 4000 });
const portsOf = async (mesh: Mesh): Promise<number[]> => (await mesh.instances('s')).map(({ port }) => port).sort();

/** Writes a record without a lease, as the Consul gateway does. No fields deletes it. */
async function store({ backend }: SimulatedRegistry, port: number, fields?: Partial<ServiceInstanceFields>) {
  const key = `instances/s/value/n1/${port}`;
  const instance = serviceInstance({ service: 's', id: `${port}`, node: 'n1', address: 'host', port, ...fields });
  const value = fields && new TextEncoder().encode(encodeInstanceRecord({ instance, ttlMs: undefined }));
  await backend.records.put(key, value, (await backend.records.get(key))?.revision ?? 0n);
}

/** Sends requests that take no time, and counts the attempts per port. */
async function send(
  mesh: Mesh,
  count: number,
  outcomeAt: (port: number) => AttemptOutcome = () => 'cancelled',
  { idempotent = false, ...routing }: RoutingOptions & { idempotent?: boolean } = {},
): Promise<Record<number, number>> {
  const attempts: Record<number, number> = {};
  for (let sent = 0; sent < count; sent++) {
    const route = await mesh.route('s', routing);
    do {
      const { port } = route.instance;
      attempts[port] = (attempts[port] ?? 0) + 1;
      route.settle(outcomeAt(port));
    } while (route.retry(idempotent));
  }
  return attempts;
}

const total = (attempts: Record<number, number>): number => Object.values(attempts).reduce((a, b) => a + b, 0);

describe('the registry', () => {
  test('an instance drains before it is deregistered, also when the coordinator closes', () =>
    withRegistry(async (registry) => {
      const [server, { mesh }] = [registry.process(), registry.process()];
      await server.mesh.register('S', { ...at(1), tags: ['v1'], weight: 3, zone: 'a' });
      const statuses: string[] = [];
      await mesh.watch('s', { onChange: (all) => statuses.push(all.map(({ status }) => status).join()) });
      expect(await mesh.list()).toMatchObject([{ name: 's', instances: [{ tags: ['v1'], weights: { passing: 3 } }] }]);
      const closed = server.shared.close();
      await registry.sleep(2900);
      await expect(mesh.route('s')).rejects.toMatchObject({ reason: 'no-instances', outcome: 'not-applied' });
      await closed;
      await registry.sleep(1500);
      expect(statuses).toEqual(['passing', 'draining', '']);
    }));

  test('a frozen instance leaves rotation within its lease and two polls, and returns by itself', () =>
    withRegistry(async (registry) => {
      const [frozen, { mesh }] = [registry.process(), registry.process()];
      await Promise.all([frozen.mesh.register('s', at(1)), mesh.register('s', at(2))]);
      expect(await portsOf(mesh)).toEqual([1, 2]);
      frozen.link.set('hold');
      await registry.sleep(4500);
      expect((await mesh.list())[0]!.instances.find(({ port }) => port === 1)?.status).toBe('critical');
      await registry.sleep(1700);
      expect(await portsOf(mesh)).toEqual([2]);
      frozen.link.set('pass');
      await registry.sleep(6000);
      expect(await portsOf(mesh)).toEqual([1, 2]);
    }));

  test('heartbeats neither rewrite the record nor wake a watcher, and flapping causes bounded updates', () =>
    withRegistry(async (registry) => {
      const { mesh } = registry.process();
      const registration = await mesh.register('s', at(1));
      let changes = 0;
      await mesh.watch('s', { onChange: () => changes++ });
      await registry.sleep(100);
      const before = await registry.backend.records.list('instances/s/value/');
      await registry.sleep(20_000);
      expect([await registry.backend.records.list('instances/s/value/'), changes]).toEqual([before, 1]);
      for (let count = 0; count < 100; count++) {
        registration.update({ maintenance: count % 2 === 0 && 'flapping' });
        await registry.sleep(10);
      }
      await registry.sleep(200);
      expect(changes).toBeLessThanOrEqual(13);
      expect(await mesh.instances('s')).toMatchObject([{ status: 'passing' }]);
    }));

  test('a first lookup during an outage fails instead of returning an empty list', () =>
    withRegistry(async (registry) => {
      await store(registry, 1, {});
      const { mesh, link } = registry.process();
      link.set('cut');
      await expect(mesh.instances('s')).rejects.toMatchObject({ code: 'unavailable', outcome: 'not-applied' });
      link.set('pass');
      expect(await portsOf(mesh)).toEqual([1]);
    }));

  test('lost instances are retained through an outage, and expire only while the registry is reachable', () =>
    withRegistry(async (registry) => {
      const [server, { mesh, link }] = [registry.process(), registry.process({ retainMs: 5000 })];
      await Promise.all([server.mesh.register('s', at(1)), server.mesh.register('s', at(2))]);
      await mesh.instances('s');
      server.link.set('hold');
      await registry.wipe();
      await registry.sleep(2000);
      link.set('cut');
      await registry.sleep(30_000);
      link.set('pass');
      await registry.sleep(3000);
      expect(await mesh.instances('s')).toMatchObject([{ stale: true }, { stale: true }]);
      await registry.sleep(4000);
      expect(await portsOf(mesh)).toEqual([]);
    }));

  test('a record without a lease stays until it is deleted, and its checks and weights apply', () =>
    withRegistry(async (registry) => {
      const check = (status: 'warning' | 'critical') => [{ id: 'c', name: 'c', status, output: '', definition: {} }];
      await store(registry, 1, { checks: check('warning') });
      await store(registry, 2, { checks: check('critical') });
      await store(registry, 3, { checks: check('warning'), weights: { passing: 1, warning: 0 } });
      const { mesh, shared } = registry.process();
      await shared.register('s', { url: 'not an instance' });
      await mesh.instances('s');
      await registry.sleep(60_000);
      expect(await send(mesh, 10)).toEqual({ 1: 10 });
      await store(registry, 1);
      await registry.sleep(1500);
      expect(await portsOf(mesh)).toEqual([2, 3]);
    }));

  test('names that are not registered are watched only briefly, and only a few at a time', () =>
    withRegistry(async (registry) => {
      const { mesh } = registry.process({ pollMs: 10_000 });
      const watched = (): number => mesh.metrics().split('quorate_mesh_retries_total{').length - 1;
      for (let count = 0; count < 40; count++) await mesh.instances(`unknown-${count}`);
      expect(watched()).toBe(32);
      await registry.sleep(31_000);
      expect(watched()).toBe(0);
    }));

  test('bad options are refused by name, and so is a call after close', () =>
    withRegistry(async (registry) => {
      const { mesh } = registry.process();
      expect(() => registry.process({ retires: 1 } as never)).toThrow(/retires/);
      await expect(mesh.register('s', {})).rejects.toThrow(/port/);
      await expect(mesh.register('s', { ...at(1), weight: -1 })).rejects.toThrow(/weight/);
      await expect(mesh.register('s', { ...at(1), address: 'http://a' })).rejects.toThrow(/address/);
      await expect(mesh.fetch('/orders')).rejects.toMatchObject({ code: 'invalid-argument' });
      await expect(mesh.proxy({ port: 0, protocol: 'tcp' })).rejects.toThrow(/service/);
      await mesh.close();
      await expect(mesh.route('s')).rejects.toMatchObject({ code: 'closed' });
    }));

  test('the default address is the first that is neither loopback nor link-local', () => {
    const v4 = (address: string, internal = false) => ({ address, family: 'IPv4', internal });
    const lo = [v4('127.0.0.1', true)];
    expect(localAddress({ lo, eth: [v4('169.254.0.9'), v4('192.0.2.7')] })).toBe('192.0.2.7');
    expect(localAddress({ lo })).toBe('127.0.0.1');
  });

  test.each([1n, 2n, 3n])('deployments, crashes and outages fail no request, with seed %i', deploymentsUnderFaults);
});

describe('the balancer', () => {
  const withInstances = (
    instances: readonly Partial<ServiceInstanceFields>[],
    options: Parameters<SimulatedRegistry['process']>[0],
    run: (mesh: Mesh, registry: SimulatedRegistry) => Promise<void>,
  ): Promise<void> =>
    withRegistry(async (registry) => {
      for (const [index, fields] of instances.entries()) await store(registry, index + 1, fields);
      await run(registry.process(options).mesh, registry);
    });

  test('a slow instance gets few requests', () =>
    withInstances([{}, {}, {}], {}, async (mesh, registry) => {
      let slow = 0;
      for (let count = 0; count < 100; count++) {
        const route = await mesh.route('s');
        if (route.instance.port === 1) slow++;
        await registry.sleep(route.instance.port === 1 ? 500 : 5);
        route.settle('success');
      }
      expect(slow).toBe(1);
    }));

  test('weights and tags select instances', () =>
    withInstances([{ weights: { passing: 9, warning: 9 } }, { tags: ['v2'] }], {}, async (mesh) => {
      expect((await send(mesh, 200))[1]).toBeGreaterThan(160);
      expect(await send(mesh, 10, undefined, { tag: 'v2' })).toEqual({ 2: 10 });
      await expect(mesh.route('s', { tag: 'v3' })).rejects.toMatchObject({ reason: 'no-instances' });
    }));

  test('a new instance starts slowly', () =>
    withInstances([{}], {}, async (mesh, registry) => {
      await send(mesh, 1);
      await store(registry, 2, {});
      await registry.sleep(1500);
      const shareOfNew = async (): Promise<number> => {
        const routes = await Promise.all(Array.from({ length: 200 }, () => mesh.route('s')));
        await registry.sleep(10);
        for (const route of routes) route.settle('success');
        return routes.filter(({ instance }) => instance.port === 2).length / routes.length;
      };
      await shareOfNew();
      expect(await shareOfNew()).toBeLessThan(0.2);
      await registry.sleep(30_000);
      await shareOfNew();
      expect(await shareOfNew()).toBeCloseTo(0.5, 1);
    }));

  test('requests stay in their zone until its instances fail', () =>
    withInstances([{ zone: 'a' }, { zone: 'b' }, { zone: 'c' }], { zone: 'b' }, async (mesh) => {
      expect(await send(mesh, 50)).toEqual({ 2: 50 });
      expect((await send(mesh, 50, (port) => (port === 2 ? 'not-connected' : 'success')))[2]).toBe(5);
    }));

  test('a key keeps its instance, moves while that is ejected, and returns', () =>
    withInstances([{}, {}, {}], {}, async (mesh, registry) => {
      const routing = { affinity: 'cart-7' };
      const [owner, ...others] = Object.keys(await send(mesh, 10, () => 'server-error', routing)).map(Number);
      expect(others).toEqual([]);
      const attempts = await send(mesh, 20, (port) => (port === owner ? 'unavailable' : 'success'), routing);
      expect(Object.values(attempts).sort((a, b) => a - b)).toEqual([5, 15]);
      expect(mesh.metrics()).toContain('quorate_mesh_ejected_instances{service="s"} 1\n');
      await registry.sleep(41_000);
      expect(await send(mesh, 10, undefined, routing)).toEqual({ [owner!]: 10 });
    }));

  test('a tenant that breaks its instances stays in its shard, and does not open the circuit', () =>
    withInstances(Array(6).fill({}), {}, async (mesh) => {
      const attempts = await send(mesh, 40, () => 'no-response', { tenant: 'noisy', idempotent: true });
      expect(Object.keys(attempts)).toHaveLength(2);
      expect(Object.keys(await send(mesh, 50)).filter((port) => port in attempts)).toEqual([]);
    }));

  test.each([
    ['not-connected', false, 4],
    ['no-response', false, 1],
    ['unavailable', false, 1],
    ['no-response', true, 3],
    ['unavailable', true, 3],
    ['server-error', true, 1],
    ['cancelled', true, 1],
  ] as const)('after %s, with idempotent %s, a request tries %i different instances', (outcome, idempotent, count) =>
    withInstances(Array(4).fill({}), {}, async (mesh) => {
      expect(Object.values(await send(mesh, 1, () => outcome, { idempotent }))).toEqual(Array(count).fill(1));
    }),
  );

  test('the budget bounds retries', () =>
    withInstances([{}, {}, {}], { circuitOpenMs: 0 }, async (mesh) => {
      expect(total(await send(mesh, 500, () => 'unavailable', { idempotent: true }))).toBe(500 + 100 + 100);
    }));

  test('the circuit opens when all instances fail, and closes after successful probes', () =>
    withInstances([{}, {}], {}, async (mesh, registry) => {
      const refusal = { code: 'unavailable', reason: 'circuit-open', outcome: 'not-applied', retryAfterMs: 5000 };
      await expect(send(mesh, 20, () => 'unavailable')).rejects.toMatchObject(refusal);
      await registry.sleep(5001);
      expect(total(await send(mesh, 20, () => 'success'))).toBe(20);
    }));

  test('the crash of a busy instance does not open the circuit', () =>
    withInstances([{}, {}], {}, async (mesh) => {
      const routes = await Promise.all(Array.from({ length: 100 }, () => mesh.route('s')));
      for (const route of routes) if (route.instance.port === 1) route.settle('no-response');
      expect(await send(mesh, 10)).toEqual({ 2: 10 });
    }));
});
