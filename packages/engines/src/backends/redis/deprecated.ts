import { addFormerNames, type Leases, type Meters, type Records } from '../../ports/deprecated.ts';
import { RedisBackend } from './redis.ts';

/** @deprecated Use {@link RedisBackend}. */
export class RedisEngine extends RedisBackend {
  declare readonly leases: Leases & RedisBackend['leases'];
  declare readonly records: Records & RedisBackend['records'];
  declare readonly meters: Meters & RedisBackend['meters'];

  constructor(...parameters: ConstructorParameters<typeof RedisBackend>) {
    super(...parameters);
    addFormerNames(this);
  }
}
