/** Checks a service and a key that were stored through Consul's API. */
import { Resolver } from 'node:dns/promises';
import { same, until } from '../support/checks.mjs';
import { TEXT } from '../support/values.mjs';

/** The port of the service that is registered through Consul's API. */
export const SERVICE_PORT = 35670;

/** Calls Consul's API, and returns the JSON of the response. */
async function consul(port, path, method = 'GET') {
  const response = await fetch(`http://127.0.0.1:${port}/v1/${path}`, { method, signal: AbortSignal.timeout(10_000) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${path}: status ${response.status}: ${text}`);
  return text && JSON.parse(text);
}

export async function registry(dev) {
  const [api] = dev.ports(6);
  const instances = () => consul(api, 'health/service/orders');
  // The service now answers with 429, which is a warning.
  await until('a probe', async () =>
    (await instances())[0].Checks.some(({ CheckID, Status }) => CheckID === 'probe' && Status === 'warning'),
  );
  const [{ Service, Checks }, ...more] = await instances();
  const { ID, Address, Port, Tags, Meta } = Service;
  same(
    'a service',
    [ID, Address, Port, Tags, Meta, more],
    ['orders-1', '127.0.0.1', SERVICE_PORT, ['primary', 'v1'], { zone: 'west', text: TEXT }, []],
  );
  same(
    'its TTL check',
    Checks.filter(({ CheckID }) => CheckID === 'beat').map(({ Status, Output }) => [Status, Output]),
    [['passing', 'alive']],
  );
  same(
    "a key of Consul's API",
    (await consul(api, 'kv/shop/greeting')).map(({ Flags, Value }) => [Flags, Value]),
    [[42, Buffer.from(TEXT).toString('base64')]],
  );
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${dev.ports(5)[1]}`]);
  same(
    'its DNS record',
    (await until('DNS', () => resolver.resolveSrv('primary.orders.service.consul'))).map(({ port }) => port),
    [SERVICE_PORT],
  );
  await consul(api, 'agent/check/fail/beat', 'PUT');
  same('the passing instances after a failure', await consul(api, 'health/service/orders?passing'), []);
  same(
    'the critical checks',
    (await consul(api, 'health/state/critical')).map(({ CheckID }) => CheckID),
    ['beat'],
  );
}
