/** Backends with typical bugs, each of which the conformance suite must detect. */
import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import type { MemoryBackend } from '../backends/memory/index.ts';
import { MemorySubject } from '../backends/memory/subject.fixture.ts';
import type { AcquireRequest, AcquireResult, Backend, Fence, LeaseStore, RecordStore } from '../ports/backend.ts';
import type { EngineEnv } from '../runtime/async/time.ts';
import { engineConformance } from './index.ts';

type InjectBug = (engine: MemoryBackend, env: EngineEnv) => Backend;

/** Ignores the fencing token of a write. */
const noFencing: InjectBug = (engine) => fencedBy(engine, engine.leases, () => undefined);

/** Gives every holder of a lock the same token. */
const reusedTokens = (): InjectBug => {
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
      held: (prefix) => leases.held(prefix),
    };
    return fencedBy(engine, reusing, (under) => under && { ...under, token: real(under.name) });
  };
};

/** Expires leases by the caller's clock instead of the server's. */
const callersClock = (): InjectBug => {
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
      {
        acquire,
        renew: leases.renew.bind(leases),
        release: leases.release.bind(leases),
        held: leases.held.bind(leases),
      },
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

async function failing(injectBug: InjectBug): Promise<string[]> {
  const failed: string[] = [];
  for (const each of engineConformance) {
    const world = new World({ seed: 1n });
    const node = world.node('a');
    node.start(() => {});
    const run = (env: Env): Promise<void> => each.run(new MemorySubject(env, injectBug));
    await world.settle(node.call(run), 600_000).catch(() => failed.push(each.name));
  }
  return failed;
}

test.each([
  [
    'a missing fencing check',
    noFencing,
    "a paused holder's writes are rejected after another client acquires the lock",
  ],
  ['reused tokens', reusedTokens(), 'fencing tokens increase with each holder, after both expiry and release'],
  ["expiry by the caller's clock", callersClock(), 'locks do not depend on the wall clock of a client'],
])('the suite detects %s', async (_mistake, injectBug, name) => {
  expect(await failing(injectBug)).toContain(name);
});
