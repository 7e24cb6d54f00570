// Service discovery over DNS with latency-aware load balancing. Of three instances, one is slow and one fails.
// Finally the registry becomes unreachable.
// `node main.mjs` prints:
//
//   SRV: NOERROR w1.web.node.quorate:8080, w2.web.node.quorate:8080, w3.web.node.quorate:8080
//   no such service: NXDOMAIN
//   w3 is ejected: consecutive-5xx, for 30 s
//   of 300 requests w1 got 294, the slow w2 1, the failing w3 5
//   all leases expired: NOERROR 10.0.0.1, 10.0.0.2, 10.0.0.3, panic mode: true
//   a minute later: NOERROR 10.0.0.1, 10.0.0.2, 10.0.0.3 (stale, 60 s old)

import { Instant } from 'quorate/patterns/base';
import {
  answerDns,
  CatalogCopy,
  dnsZone,
  Endpoints,
  FRESH,
  followInstances,
  OutlierDetector,
  PeakEwma,
  ServiceRegistry,
  TwoChoices,
} from 'quorate/patterns/discovery';

const at = Instant.of;

// Three instances register with a ten-second TTL. A replica of the catalog watches the registry.
const registry = new ServiceRegistry();
const copy = new CatalogCopy();
let now = 0;
copy.load([], 0, at(now));
registry.watch(undefined, copy.resumeFrom, (notice) => copy.hear(notice, at(now)));
for (const [id, address] of [
  ['w1', '10.0.0.1'],
  ['w2', '10.0.0.2'],
  ['w3', '10.0.0.3'],
]) {
  const ports = [{ name: 'http', protocol: 'tcp', port: 8080 }];
  const registration = { service: 'web', id, addresses: [address], ports, ttlMs: 10_000 };
  registry.step({ kind: 'register', registration }, at(now), []);
}
registry.flush();

const zone = dnsZone();
const resolve = (name, type, catalog, freshness) =>
  answerDns({ name, type }, { catalog, freshness }, zone, Math.random, { kind: 'udp' });
const show = ({ rcode, answers, isStale, ageMs }) => {
  const data = answers.map((answer) =>
    answer.type === 'SRV' ? `${answer.data.target}:${answer.data.port}` : answer.data,
  );
  return `${rcode} ${data.map(String).sort().join(', ')}${isStale ? ` (stale, ${ageMs / 1000} s old)` : ''}`;
};
console.log(`SRV: ${show(resolve('_http._tcp.web.service.quorate', 'SRV', registry.catalog, FRESH))}`);
console.log(`no such service: ${show(resolve('api.service.quorate', 'A', registry.catalog, FRESH))}`);

// Send requests. w1 responds in 5 ms, w2 in 500 ms, and w3 fails immediately.
const endpoints = new Endpoints();
const { joined } = followInstances(endpoints, copy.catalog.instancesOf('web'), at(now));
const metric = new PeakEwma(endpoints);
const balancer = new TwoChoices(Math.random, { endpoints, metric });
const outliers = new OutlierDetector(Math.random, endpoints.endpointsMax, at(now));
for (const slot of joined) outliers.add(slot);
const sent = { w1: 0, w2: 0, w3: 0 };
const slow = [];
const finish = (slot, beganAt, failed) => {
  metric.end(slot, beganAt, at(now));
  const out = [];
  outliers.record(slot, failed ? 'server-error' : 'success', at(now), out);
  for (const effect of out) {
    if (effect.kind !== 'eject') continue;
    endpoints.setEjected(effect.slot, true);
    console.log(`${endpoints.idOf(effect.slot)} is ejected: ${effect.cause}, for ${effect.forMs / 1000} s`);
  }
};
for (let request = 0; request < 300; request++) {
  now += 5;
  while (slow.length > 0 && slow[0].beganAt + 500 <= now) {
    const { slot, beganAt } = slow.shift();
    finish(slot, beganAt, false);
  }
  const beganAt = at(now);
  const slot = balancer.pick(beganAt);
  const id = endpoints.idOf(slot);
  sent[id] = (sent[id] ?? 0) + 1;
  metric.begin(slot, beganAt);
  if (id === 'w2') slow.push({ slot, beganAt });
  else {
    now += id === 'w1' ? 5 : 0;
    finish(slot, beganAt, id === 'w3');
  }
}
console.log(`of 300 requests w1 got ${sent['w1']}, the slow w2 ${sent['w2']}, the failing w3 ${sent['w3']}`);

// The instances stop renewing. With no healthy instance left, DNS returns all of them (panic mode). Later the replica
// loses contact with the registry and serves stale records.
now = 20_000;
registry.step({ kind: 'tick' }, at(now), []);
registry.flush();
const lost = resolve('web.service.quorate', 'A', copy.catalog, copy.freshness(at(now)));
console.log(`all leases expired: ${show(lost)}, panic mode: ${lost.isPanic}`);
now = 80_000;
console.log(`a minute later: ${show(resolve('web.service.quorate', 'A', copy.catalog, copy.freshness(at(now))))}`);
