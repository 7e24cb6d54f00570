import { expect, test } from 'vitest';
import { Instant } from '../base/index.ts';
import { seeded } from '../testing/random.fixture.ts';
import {
  CatalogCopy,
  Endpoints,
  HealthChecker,
  LoadBand,
  OutlierDetector,
  PeakEwma,
  ServiceRegistry,
  SlowStart,
} from './index.ts';

const at = Instant.of;

/** One endpoint, `e`, in slot 0. */
function endpointsOf(): Endpoints {
  const endpoints = new Endpoints();
  endpoints.add({ id: 'e' }, at(0));
  return endpoints;
}

const CALLS: Readonly<Record<string, (now: Instant) => unknown>> = {
  'ServiceRegistry.step': (now) => new ServiceRegistry().step({ kind: 'tick' }, now, []),
  'HealthChecker.step': (now) => new HealthChecker(seeded(1)).step({ kind: 'tick' }, now, []),
  'OutlierDetector.constructor': (now) => new OutlierDetector(seeded(1), 4, now),
  'OutlierDetector.record': (now) => new OutlierDetector(seeded(1), 4, at(0)).record(0, 'success', now, []),
  'OutlierDetector.checkPassed': (now) => new OutlierDetector(seeded(1), 4, at(0)).checkPassed(0, now, []),
  'OutlierDetector.tick': (now) => new OutlierDetector(seeded(1), 4, at(0)).tick(now, []),
  'Endpoints.add': (now) => new Endpoints().add({ id: 'e' }, now),
  'Endpoints.setHealthy': (now) => endpointsOf().setHealthy(0, false, now),
  'PeakEwma.begin': (now) => new PeakEwma(endpointsOf()).begin(0, now),
  'PeakEwma.end': (now) => {
    const metric = new PeakEwma(endpointsOf());
    metric.begin(0, at(0));
    metric.end(0, at(0), now);
  },
  'PeakEwma.end with the time of its beginning': (now) => {
    const metric = new PeakEwma(endpointsOf());
    metric.begin(0, at(0));
    metric.end(0, now, at(9));
  },
  'LoadBand.constructor': (now) => new LoadBand({ sizeMax: 3 }, now),
  'LoadBand.begin': (now) => new LoadBand({ sizeMax: 3 }, at(0)).begin(now),
  'CatalogCopy.load': (now) => new CatalogCopy().load([], 1, now),
  'CatalogCopy.hear': (now) => new CatalogCopy().hear({ kind: 'progress', revision: 1 }, now),
};

test.each(Object.entries(CALLS))('%s rejects a non-finite time', (_name, call) => {
  call(at(5));
  for (const now of [Number.NaN, Number.POSITIVE_INFINITY])
    expect(() => call(at(now))).toThrow('now must be a finite number of milliseconds');
});

test('an endpoint of unknown age gets its full weight', () => {
  expect(new SlowStart({ windowMs: 1000 }).factor(Number.NaN)).toBe(1);
});

test('a NaN option is rejected by name', () => {
  const none = Number.NaN;
  expect(() => new CatalogCopy({ staleAfterMs: none })).toThrow('staleAfterMs must be >= 0, not NaN');
  expect(() => new HealthChecker(seeded(1), { checksMax: none })).toThrow('checksMax must be > 0, not NaN');
  for (const name of ['ejectionJitterMs', 'maxEjectionPercent', 'consecutive5xx', 'successRateStdevFactor'])
    expect(() => new OutlierDetector(seeded(1), 4, at(0), { [name]: none })).toThrow(`${name} must be >= 0, not NaN`);
  const enforcePercent = { 'success-rate': none };
  expect(() => new OutlierDetector(seeded(1), 4, at(0), { enforcePercent })).toThrow('success-rate must be >= 0');
});
