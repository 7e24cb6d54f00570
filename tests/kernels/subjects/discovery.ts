import { Instant, type KernelSubject } from '@quorate/patterns/base';
import {
  CatalogCopy,
  Endpoints,
  HealthChecker,
  type HealthCheckerEffect,
  type HealthCheckerInput,
  LeastRequest,
  OutlierDetector,
  type OutlierEffect,
  RoundRobin,
  ServiceRegistry,
  type ServiceRegistryEffect,
  type ServiceRegistryInput,
  SmoothRoundRobin,
} from '@quorate/patterns/discovery';
import { type Trial, trial } from '../trial.ts';

type Random = (bound: number) => number;

const fraction = (random: Random) => (): number => random(1_000) / 1_000;

/** Two actively checked instances that may become unhealthy, and one with a TTL check. */
const healthChecker: KernelSubject<HealthCheckerInput, HealthCheckerEffect> = {
  open(random) {
    const kernel = new HealthChecker(fraction(random));
    const isUnhealthy = { a: false, b: false };
    const checked = new Set<string>();
    return {
      kernel,
      move() {
        const key = (['a', 'b'] as const)[random(2)]!;
        switch (random(5)) {
          case 0:
            isUnhealthy[key] = !isUnhealthy[key];
            return undefined;
          case 1:
            checked.delete(key);
            return { kind: 'remove', key };
          case 2:
            checked.add('c');
            return { kind: 'add', key: 'c', check: { kind: 'ttl', ttlMs: 5_000 } };
          case 3:
            return { kind: 'report', key: 'c', status: 'passing', output: '' };
          default:
            checked.add(key);
            return { kind: 'add', key, check: { kind: 'custom', name: key, intervalMs: 10_000, timeoutMs: 1_000 } };
        }
      },
      answer(effect) {
        if (effect.kind !== 'probe') return [];
        const { key, probe } = effect;
        const status = isUnhealthy[key as 'a' | 'b'] ? 'critical' : 'passing';
        return [{ kind: 'result', key, probe, status, output: '' }];
      },
      unfinished() {
        for (const key of checked) {
          const right = key === 'c' || isUnhealthy[key as 'a' | 'b'] ? 'critical' : 'passing';
          if (kernel.statusOf(key) !== right) return `${key} is reported as ${kernel.statusOf(key)}, expected ${right}`;
        }
        return kernel.size === checked.size
          ? undefined
          : `the checker has ${kernel.size} checks, expected ${checked.size}`;
      },
    };
  },
};

const TTL_MS = 10_000;

/**
 * Instances register, renew and stop renewing, while a catalog replica watches. Silent instances must eventually be
 * removed.
 */
const serviceRegistry: KernelSubject<ServiceRegistryInput, ServiceRegistryEffect> = {
  open(random) {
    const registry = new ServiceRegistry({ removeCriticalMs: 60_000, changesMax: 5 });
    const copy = new CatalogCopy();
    const heardAt = new Map<string, number>();
    const follow = (now: number): void => {
      if (copy.needsSnapshot) {
        copy.load(registry.catalog.all(), registry.catalog.revision, Instant.of(now));
        registry.watch(undefined, copy.resumeFrom, (notice) => copy.hear(notice, Instant.of(now)));
      }
      while (registry.flush());
    };
    let early: string | undefined;
    return {
      kernel: {
        get deadline() {
          return registry.deadline;
        },
        step(input, now, out) {
          registry.step(input, now, out);
          for (const effect of out) {
            if (effect.kind === 'registered' || effect.kind === 'renewed') heardAt.set(effect.id, now);
            if (effect.kind === 'lost' && now < heardAt.get(effect.id)! + TTL_MS)
              early = `${effect.id} was marked lost only ${now - heardAt.get(effect.id)!} ms after its last renewal`;
          }
        },
      },
      move() {
        const name = { service: 'web', id: ['a', 'b', 'c'][random(3)]! };
        switch (random(6)) {
          case 0:
            return { kind: 'deregister', ...name };
          case 1:
            return { kind: random(2) === 0 ? 'drain' : 'undrain', ...name };
          case 2:
            return { kind: 'report', ...name, check: 'http', status: random(2) === 0 ? 'passing' : 'critical' };
          case 3:
          case 4:
            return { kind: 'renew', ...name };
          default:
            return {
              kind: 'register',
              registration: {
                ...name,
                addresses: ['10.0.0.1'],
                ports: [],
                ttlMs: TTL_MS,
                checks: random(2) === 0 ? ['http'] : [],
              },
            };
        }
      },
      broken(now) {
        follow(now);
        const [here, there] = [registry.catalog, copy.catalog].map((catalog) =>
          JSON.stringify(catalog.instancesOf('web')),
        );
        return early ?? (here === there ? undefined : `the replica holds ${there}, but the registry holds ${here}`);
      },
      unfinished: () =>
        registry.catalog.size === 0 ? undefined : `${registry.catalog.size} silent instances were not removed`,
    };
  },
};

type OutlierInput =
  { readonly kind: 'tick' } | { readonly kind: 'record'; readonly slot: number; readonly isWell: boolean };

/** At most two of four endpoints may be ejected at a time, and all must eventually return. */
const outlierDetector: KernelSubject<OutlierInput, OutlierEffect> = {
  open(random) {
    const detector = new OutlierDetector(fraction(random), 4, Instant.of(0), {
      maxEjectionPercent: 50,
      ejectionJitterMs: 1_000,
    });
    for (let slot = 0; slot < 4; slot++) detector.add(slot);
    return {
      kernel: {
        get deadline() {
          // Report a deadline only while an endpoint is ejected.
          return detector.ejected > 0 ? detector.deadline : undefined;
        },
        step(input, now, out) {
          if (input.kind === 'tick') return detector.tick(now, out);
          for (let i = 0; i < 5; i++) detector.record(input.slot, input.isWell ? 'success' : 'server-error', now, out);
        },
      },
      move: () => ({ kind: 'record', slot: random(4), isWell: random(2) === 0 }),
      broken: () => (detector.ejected <= 2 ? undefined : `${detector.ejected} of 4 endpoints are ejected`),
      unfinished: () => (detector.ejected === 0 ? undefined : `${detector.ejected} endpoints stay ejected`),
    };
  },
};

/** Healthy endpoints must get equal shares of requests while another endpoint flaps. */
function turnsTrial(random: Random): string | undefined {
  const endpoints = new Endpoints({ panicShare: 0 });
  const size = 4 + random(6);
  const slots = Array.from({ length: size }, (_, id) => endpoints.add({ id: `e${id}` }, Instant.of(0)));
  const pickers = [
    new SmoothRoundRobin({ endpoints }),
    new RoundRobin(fraction(random), { endpoints }),
    new LeastRequest(fraction(random), { endpoints }),
  ];
  const at = random(3);
  const counts = new Map(slots.map((slot) => [slot, 0]));
  const flapping = slots[random(size)]!;
  // With unequal weights, `LeastRequest` schedules deterministically. With equal weights it picks at random.
  endpoints.add({ id: endpoints.idOf(flapping), weight: 2 }, Instant.of(0));
  const every = 1 + random(4);
  for (let now = 0; now < 40 * size; now++) {
    if (now % every === 0) endpoints.setHealthy(flapping, (now / every) % 2 === 1, Instant.of(now));
    const slot = pickers[at]!.pick(Instant.of(now));
    counts.set(slot, counts.get(slot)! + 1);
  }
  // Plain round robin is exempt: the flapping endpoint may be unhealthy on each of its turns.
  if (at !== 1 && counts.get(flapping) === 0) return 'the flapping endpoint received no requests';
  counts.delete(flapping);
  const [least, most] = [Math.min(...counts.values()), Math.max(...counts.values())];
  return least < 0.5 * most ? `equal endpoints received between ${least} and ${most} requests` : undefined;
}

export const discovery: Readonly<Record<string, Trial>> = {
  'health checker': trial(healthChecker),
  'service registry': trial(serviceRegistry),
  'outlier detector': trial(outlierDetector),
  'round robin': turnsTrial,
};
