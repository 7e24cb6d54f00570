/** Engines with the mistakes that people make. The suite must find each of them. */
import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import type { MemoryBackend } from '../memory/index.ts';
import { MemorySubject } from '../memory/subject.fixture.ts';
import type { AcquireRequest, AcquireResult, Backend, Fence, LeaseStore, RecordStore } from '../ports.ts';
import type { EngineEnv } from '../world.ts';
import { engineConformance } from './index.ts';

type Spoil = (engine: MemoryBackend, env: EngineEnv) => Backend;

/** Writes as if no lease had been named. */
const guardSaysYes: Spoil = (engine) => fencedBy(engine, engine.leases, () => undefined);

/** Every holder of a name gets the same token. */
const reusedTokens = (): Spoil => {
  const present = new Map<string, bigint>();
  const real = (name: string): bigint => present.get(name) ?? 0n;
  return (engine) => {
    const { leases } = engine;
    const reusing: LeaseStore = {
      async acquire(request) {
        const taken = await leases.acquire(request);
        if (taken.kind === 'busy') return taken;
        present.set(request.name, taken.token);
        return { kind: 'taken', token: 1n };
      },
      renew: (name, _token, ttlMs) => leases.renew(name, real(name), ttlMs),
      release: (name, attempt) => leases.release(name, attempt),
    };
    return fencedBy(engine, reusing, (under) => under && { ...under, token: real(under.name) });
  };
};

/** A lease ends when the clock of whoever asks says so. */
const callersClock = (): Spoil => {
  const held = new Map<string, { attempt: string; until: number }>();
  return (engine, { clock }) => {
    const { leases } = engine;
    const acquire = async (request: AcquireRequest): Promise<AcquireResult> => {
      const present = held.get(request.name);
      const leftMs = (present?.until ?? 0) - clock.wall();
      if (leftMs > 0 && present?.attempt !== request.attempt) return { kind: 'busy', retryAfterMs: leftMs };
      held.set(request.name, { attempt: request.attempt, until: clock.wall() + request.ttlMs });
      return leases.acquire(request);
    };
    return fencedBy(
      engine,
      { acquire, renew: leases.renew.bind(leases), release: leases.release.bind(leases) },
      (under) => under,
    );
  };
};

function fencedBy(
  engine: MemoryBackend,
  leases: LeaseStore,
  fence: (under: Fence | undefined) => Fence | undefined,
): Backend {
  const records: RecordStore = {
    get: (key) => engine.records.get(key),
    list: (prefix) => engine.records.list(prefix),
    put: (key, value, ifRevision, under) => engine.records.put(key, value, ifRevision, fence(under)),
  };
  const { name, guarantees, logs } = engine;
  return { name, guarantees, leases, records, logs };
}

async function failing(spoil: Spoil): Promise<string[]> {
  const failed: string[] = [];
  for (const each of engineConformance) {
    const world = new World({ seed: 1n });
    const node = world.node('a');
    node.start(() => {});
    const run = (env: Env): Promise<void> => each.run(new MemorySubject(env, spoil));
    await world.settle(node.call(run), 600_000).catch(() => failed.push(each.name));
  }
  return failed;
}

test.each([
  ['a guard that always says yes', guardSaysYes, 'what a paused holder writes is refused once another has the name'],
  [
    'tokens that are used again',
    reusedTokens(),
    'tokens grow from one holder to the next, after a loss and after a release',
  ],
  ['the clock of the caller', callersClock(), 'the wall clock of a process plays no part'],
])('%s is found', async (_mistake, spoil, name) => {
  expect(await failing(spoil)).toContain(name);
});
