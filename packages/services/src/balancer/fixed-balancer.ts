import type { EngineEnv } from '@quorate/engines';
import { serviceInstance } from '@quorate/patterns/discovery';
import { meshSettings } from '../options.ts';
import type { ListedInstance } from '../registry/listing.ts';
import { parseAuthority } from '../registry/service-name.ts';
import { Balancer } from './balancer.ts';
import { ServiceCounters } from './service-counters.ts';

/** Creates a balancer for addresses that do not come from the registry. It has no circuit breaker. */
export function fixedBalancer({ clock, random }: EngineEnv, service: string): Balancer {
  const stream = random.stream('fixed addresses');
  const settings = meshSettings({ circuitOpenMs: 0 });
  return new Balancer({ clock, settings, random: () => stream.float() }, service, new ServiceCounters());
}

/** Describes `host:port` as an instance. */
export function instanceAt(service: string, authority: string): ListedInstance {
  const address = parseAuthority('the address', authority);
  return { ...serviceInstance({ service, id: authority, ...address }), status: 'passing' };
}
