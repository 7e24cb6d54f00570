import { readFileSync } from 'node:fs';
import type { Coordinator } from '@quorate/engines';
import { sleep } from '@quorate/engines/internal';
import { memory } from '@quorate/engines/memory';
import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { describe, expect, test } from 'vitest';
import { admittedRequest, Gatekeeper } from './cell/gatekeeper.ts';
import { decodeLayout } from './control/layout.ts';
import { LayoutStore } from './control/layout-store.ts';
import {
  type CellControlOptions,
  type CellHooks,
  cell,
  cellControl,
  listCells,
  type MemoryCellTransaction,
  memoryCellStore,
} from './index.ts';
import { type MissingFence, movesUnderFaults } from './moves.fixture.ts';
import { ownershipIn, refusalOf } from './ownership/ownership.ts';
import { Dispatcher } from './router/dispatcher.ts';
import { TableSource } from './router/table-source.ts';
import { type TenantSource, tenantFinder } from './tenant.ts';

type Tx = MemoryCellTransaction;
const ADDRESS = { addresses: ['localhost:1'] };
const TENANTS = Array.from({ length: 24 }, (_, at) => `t${at}`);

/** The cells `a` and `b` with 24 tenants, and a database for `c`. `tenant` starts in `a`. */
async function setUp(env: Env) {
  const shared: Coordinator = memory({ env, onWarning: () => {} });
  const stores = { a: memoryCellStore(), b: memoryCellStore(), c: memoryCellStore() };
  const data: Record<string, Set<string>> = { a: new Set(), b: new Set(), c: new Set() };
  const working: CellHooks<Tx> = {
    copy: ({ tenant, from, to }) => data[from]!.has(tenant) && data[to]!.add(tenant),
    verify: () => true,
    delete: ({ tenant, cell }) => data[cell]!.delete(tenant),
    tenants: ({ cell }) => data[cell]!,
  };
  const controlWith = (hooks: Partial<CellHooks<Tx>>, options: CellControlOptions<Tx> = {}) =>
    cellControl(shared, { stores, hooks: { ...working, ...hooks }, ...options });
  const control = controlWith({});
  await control.init({ a: ADDRESS, b: ADDRESS }, { buckets: 8 });
  for (const each of TENANTS) data[await control.locate(each)]!.add(each);
  const expectConsistent = async (): Promise<void> => {
    const { cells, moves } = await control.status();
    expect(moves).toEqual([]);
    for (const each of TENANTS)
      for (const { name } of cells) {
        const isHome = (await control.locate(each)) === name;
        const owns = await cell(stores[name as 'a'], { env }).owns(each);
        expect([each, name, owns, data[name]!.has(each)]).toEqual([each, name, isHome, isHome]);
      }
  };
  return { env, shared, stores, data, control, controlWith, expectConsistent, tenant: [...data['a']!][0]! };
}

function simulated(name: string, run: (parts: Awaited<ReturnType<typeof setUp>>) => Promise<void>): void {
  test(name, async () => {
    const world = new World({ seed: 1n });
    const node = world.node('a');
    node.start(() => {});
    await world.settle(
      node.call(async (env) => run(await setUp(env))),
      600_000,
    );
  });
}

const fail = (): never => {
  throw new Error('disk full');
};

describe('the control plane', () => {
  simulated('a moved tenant is pinned, and unpinned when it returns', async ({ shared, control, tenant, ...rest }) => {
    expect(await control.move(tenant, 'b')).toMatchObject([{ tenant, from: 'a', to: 'b', outcome: 'moved' }]);
    expect(await listCells(shared)).toMatchObject([{ name: 'default', pins: [{ tenant, cell: 'b' }] }]);
    await rest.expectConsistent();
    expect(await control.move(tenant, 'b')).toEqual([]);
    await control.move(tenant, 'a');
    expect((await control.status()).pins).toEqual([]);
    await rest.expectConsistent();
  });

  simulated('a cell is added, filled, drained and removed', async ({ control, data, tenant, expectConsistent }) => {
    await control.add('c', { service: 'shop-c', weight: 2 });
    await control.move(tenant, 'b');
    await control.rebalance();
    expect((await control.status()).cells.map(({ buckets }) => buckets)).toEqual([2, 2, 4]);
    await expectConsistent();
    await expect(control.remove('b')).rejects.toThrow(/drain it first/);
    await control.drain('b');
    expect(data['b']!.size).toBe(0);
    await expectConsistent();
    await expect(control.move(tenant, 'b')).rejects.toThrow(/draining/);
    await control.remove('b');
    await control.drain('c');
    await expect(control.drain('a')).rejects.toThrow(/no other cell/);
    await expectConsistent();
  });

  simulated('bad input is refused by name', async ({ env, shared, stores, control, tenant }) => {
    expect(await control.init({ a: ADDRESS })).toBe(false);
    await expect(control.init({ c: ADDRESS })).rejects.toThrow(/without cell c/);
    await expect(control.move(tenant, 'x')).rejects.toThrow(/no cell 'x': the cells are a, b/);
    await expect(control.move('', 'b')).rejects.toThrow(/a tenant must be/);
    await expect(control.add('c', { addresses: ['http://c'] })).rejects.toThrow(/host:port/);
    await expect(control.add('d', ADDRESS)).rejects.toThrow(/stores\.d/);
    await expect(cellControl(shared, { stores: { c: stores.a } }).add('c', ADDRESS)).rejects.toThrow(/of cell a/);
    await expect(cellControl(memory(env), { stores }).init({ a: ADDRESS })).rejects.toThrow(/another cell table/);
    await expect(cellControl(shared).drain('a')).rejects.toThrow(/needs the hooks/);
    await expect(cellControl(shared, { name: 'other' }).status()).rejects.toMatchObject({ code: 'not-prepared' });
    expect(() => cellControl(shared, { hook: {} } as never)).toThrow(/hook/);
  });

  test('the stored formats of version 1 open', () => {
    const sample = (name: string): Buffer => readFileSync(new URL(`testdata/${name}`, import.meta.url));
    expect(decodeLayout(sample('table-v1.json')).migration.moves).toMatchObject([{ unit: '=acme', step: 'cleaning' }]);
    const ownership = ownershipIn({ value: sample('ownership-v1.json').toString() });
    expect(refusalOf(ownership, 'acme', false)).toEqual({ kind: 'moved', to: 'b', epoch: 2 });
    expect(refusalOf(ownership, 'globex', false)).toBeUndefined();
    expect(() => decodeLayout(Buffer.from('{"version":2}'))).toThrow(/version is 2/);
  });
});

describe('a move', () => {
  for (const [reason, hooks] of [
    ['verification-failed', () => ({ verify: () => false })],
    ['step-failed', () => ({ copy: fail })],
    ['pause-exceeded', (env) => ({ verify: ({ signal }) => sleep(env, 60_000, signal).then(() => true) })],
  ] satisfies [string, (env: Env) => Partial<CellHooks<Tx>>][])
    simulated(`is rolled back: ${reason}`, async ({ env, controlWith, tenant, expectConsistent }) => {
      const control = controlWith(hooks(env));
      await expect(control.move(tenant, 'b')).rejects.toMatchObject({ code: 'rolled-back', reason });
      expect(await control.locate(tenant)).toBe('a');
      await expectConsistent();
    });

  for (const [step, home] of [
    ['catching-up', 'a'],
    ['cutting-over', 'b'],
  ])
    simulated(`that is cancelled while ${step} ends in ${home}`, async ({ control, tenant, expectConsistent }) => {
      const cancel = new AbortController();
      const outcome = await control
        .move(tenant, 'b', {
          signal: cancel.signal,
          onProgress: (progress) => progress.kind === 'step' && progress.move.step === step && cancel.abort(),
        })
        .then(
          () => 'moved',
          ({ reason }) => reason,
        );
      expect([outcome, await control.locate(tenant)]).toEqual([home === 'a' ? 'cancelled' : 'moved', home]);
      await expectConsistent();
    });

  simulated('that cannot be finished is left for resume', async ({ control, controlWith, tenant, ...rest }) => {
    await expect(controlWith({ delete: fail }).move(tenant, 'b')).rejects.toMatchObject({ code: 'unfinished' });
    expect(await control.status()).toMatchObject({ isInterrupted: true, moves: [{ tenant, step: 'cleaning' }] });
    expect(await control.resume()).toMatchObject([{ tenant, outcome: 'moved' }]);
    await rest.expectConsistent();
  });

  simulated('waits for another mover', async ({ control, tenant, expectConsistent }) => {
    const kinds: string[] = [];
    const onProgress = ({ kind }: { kind: string }): unknown => kinds.push(kind);
    const first = control.move(tenant, 'b');
    await Promise.all([first, control.move(tenant, 'b', { onProgress })]);
    expect(kinds).toEqual(['waiting']);
    await expectConsistent();
  });

  simulated('pauses the tenant only when catching up is fast', async ({ env, controlWith, tenant }) => {
    const roundsMs = [8000, 2000, 100, 100];
    const [result] = await controlWith({ catchUp: () => sleep(env, roundsMs.shift()!) }).move(tenant, 'b');
    expect([roundsMs, result!.pausedMs < 400]).toEqual([[], true]);
  });

  simulated('stops a drain at the first failure', async ({ controlWith, expectConsistent }) => {
    const drained = controlWith({ verify: () => false }, { concurrency: 1 }).drain('a');
    await expect(drained).rejects.toMatchObject({ reason: 'verification-failed', results: { length: 1 } });
    await expectConsistent();
  });
});

describe('requests', () => {
  simulated('only a request that has passed no guard may be replayed', async ({ env, stores, control, tenant }) => {
    const gatekeeper = new Gatekeeper(stores.a, env);
    const guard = (): Promise<void> => stores.a.transaction((tx) => gatekeeper.guard(tx, tenant));
    const marks: string[] = [];
    const request = (name: string, before: () => Promise<void>): Promise<unknown> =>
      gatekeeper
        .serve(
          admittedRequest(tenant, () => marks.push(name)),
          () =>
            before()
              .then(() => sleep(env, 10_000))
              .then(guard),
        )
        .catch(({ code, statusCode }) => [code, statusCode]);
    const requests = Promise.all([request('fresh', async () => {}), request('committed', guard)]);
    await control.move(tenant, 'b');
    expect(await requests).toEqual([
      ['wrong-cell', 421],
      ['wrong-cell', 503],
    ]);
    expect(marks).toEqual(['fresh']);
  });

  simulated('the router holds a bounded number of requests for a bounded time', async ({ env, shared, tenant }) => {
    const source = await TableSource.open(shared, new LayoutStore(shared, 'default'), {
      pollMs: 1000,
      file: undefined,
    });
    const dispatcher = new Dispatcher(env, source, { set: 'default', holdMaxMs: 3000, heldMax: 1, heldMaxBytes: 100 });
    const heldSeconds = async (canReplay: boolean, sizeBytes = 100): Promise<number> => {
      const startedAt = env.clock.monotonic();
      await dispatcher.dispatch(
        tenant,
        async () => ({ kind: 'refused', refusal: { kind: 'moving' }, canReplay }),
        sizeBytes,
      );
      return Math.round((env.clock.monotonic() - startedAt) / 1000);
    };
    expect(
      await Promise.all([heldSeconds(false), heldSeconds(true, 101), heldSeconds(true), heldSeconds(true, 0)]),
    ).toEqual([0, 0, 3, 0]);
    expect(await heldSeconds(true)).toBe(3);
  });

  test.each<[TenantSource<unknown>, string, string, string | undefined]>([
    [{ header: 'Host' }, 'acme', '/', 'acme'],
    [{ header: 'Host' }, 'x'.repeat(129), '/', undefined],
    [{ subdomainOf: 'example.com' }, 'Acme.example.com.:8080', '/', 'acme'],
    [{ subdomainOf: 'example.com' }, 'a.b.example.com', '/', undefined],
    [{ subdomainOf: 'example.com' }, 'example.com', '/', undefined],
    [{ pathAfter: '/t' }, '', '/t/caf%C3%A9?x=1', 'café'],
    [{ pathAfter: '/t' }, '', '/two/acme', undefined],
    [{ pathAfter: '/' }, '', '/%zz/orders', undefined],
    [{ pathAfter: '/' }, '', '/a%0Ab', undefined],
    [async () => 'acme', '', '/', 'acme'],
  ])('the tenant source %j reads %s%s', async (source, host, target, tenant) => {
    const header = (name: string): string | undefined => (name === 'host' ? host : undefined);
    expect(await tenantFinder(source)({ request: {}, target, header })).toBe(tenant);
  });
});

describe('in simulation', () => {
  test.each([1n, 2n, 3n])('moves under faults lose no write and fail no request: seed %s', async (seed) => {
    expect((await movesUnderFaults(seed)).size).toBeGreaterThan(0);
  });

  test.each<MissingFence>(['row-lock', 'hook-guard'])('a missing %s is found', async (missing) => {
    const search = async (): Promise<void> => {
      for (let seed = 1n; seed <= 200n; seed++) await movesUnderFaults(seed, missing);
    };
    await expect(search()).rejects.toThrow(/lost the writes|still has data/);
  });
});
