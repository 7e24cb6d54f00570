import { Instant } from '@quorate/patterns/base';
import { Endpoints, followInstances, RoundRobin, ServiceCatalog } from '@quorate/patterns/discovery';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import type { InstantExperiment } from '../../experiment.ts';

const SERVERS = 10;
const DAYS = 7;
const DAY_MS = 86_400_000;
const REQUESTS = 1000;

/** Builds a server's entry in the service registry. */
function serverOf(number: number): Parameters<ServiceCatalog['put']>[0] {
  return {
    service: 'shop',
    id: `s${number}`,
    addresses: [`10.0.0.${number}`],
    ports: [{ protocol: 'tcp', port: 443 }],
    tags: [],
    weight: 1,
    priority: 0,
    zone: '',
    meta: {},
    ttlMs: DAY_MS,
    checks: [],
    status: 'passing',
    isLost: false,
    isDraining: false,
  };
}

/**
 * Returns, for each day, the share of requests sent to a removed server, with a static list and with service discovery.
 */
function week(replacedADay: number): readonly { readonly fixed: number; readonly followed: number }[] {
  const random = new SeededStream(parseSeed('1'), 'servers');
  const catalog = new ServiceCatalog();
  let count = 0;
  const start = (): void => {
    count += 1;
    catalog.put(serverOf(count));
  };
  const [fixed, followed] = [new Endpoints(), new Endpoints()];
  for (let i = 0; i < SERVERS; i++) start();
  followInstances(fixed, catalog.instancesOf('shop'), Instant.of(0));
  const pickers = [fixed, followed].map((endpoints) => new RoundRobin(() => random.float(), { endpoints }));
  return Array.from({ length: DAYS }, (_, day) => {
    const now = Instant.of(day * DAY_MS);
    for (let i = 0; day > 0 && i < replacedADay; i++) {
      const { id } = random.pick(catalog.instancesOf('shop'));
      catalog.remove('shop', id);
      start();
    }
    const running = catalog.instancesOf('shop');
    followInstances(followed, running, now);
    const ids = new Set(running.map(({ id }) => id));
    const [lostFixed, lostFollowed] = [fixed, followed].map((endpoints, place) => {
      let lost = 0;
      for (let i = 0; i < REQUESTS; i++) if (!ids.has(endpoints.idOf(pickers[place]!.pick()))) lost += 1;
      return lost / REQUESTS;
    }) as [number, number];
    return { fixed: lostFixed, followed: lostFollowed };
  });
}

const NAMES = ['Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday', 'Sunday'];
const percent = (share: number): string => `${Math.round(100 * share)} %`;

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'A shop runs on ten servers. On Monday someone writes their addresses into a configuration file that every client reads. Each day one server is replaced, for a repair or an update. Nobody updates the file.',
  question: {
    text: 'On Sunday, how many requests go to a server that is gone?',
    answers: ['Hardly any', 'About one in ten', 'About half'],
  },
  controls: [
    { kind: 'range', label: 'Replaced each day', min: 0, max: 5, step: 1, start: 1, text: (value) => `${value} of 10` },
  ],
  hint: 'How often would someone have to update the file?',
  run(replaced) {
    const days = week(replaced!);
    const last = days.at(-1)!;
    return {
      summary: `On Sunday ${percent(last.fixed)} of the requests go to a server that is gone. With service discovery it is ${percent(last.followed)}.`,
      figures: [
        [percent(last.fixed), 'fail on Sunday with the file'],
        [percent(last.followed), 'with service discovery'],
      ],
      answer: last.fixed < 0.05 ? 0 : last.fixed < 0.3 ? 1 : 2,
      picture: {
        kind: 'bars',
        bars: days.map(({ fixed }, day) => ({ name: NAMES[day]!, amount: fixed, text: percent(fixed), look: 'bad' })),
      },
    };
  },
  why: 'Servers come and go all the time, especially in a cloud. With service discovery, each server registers itself when it starts, and is removed when it stops or its heartbeats cease. Clients watch the registry instead of keeping a fixed list of addresses.',
  sources: [
    { name: 'ServiceCatalog', path: 'packages/patterns/src/discovery/registry/service-catalog.ts' },
    { name: 'Following the registry', path: 'packages/patterns/src/discovery/balancing/follow-instances.ts' },
  ],
};
