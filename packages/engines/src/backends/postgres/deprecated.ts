import { addFormerNames, type Joined, type Leases, type Meters, type Records } from '../../ports/deprecated.ts';
import type { PostgresClient } from './client.ts';
import { PostgresBackend } from './postgres.ts';

/** @deprecated Use {@link PostgresBackend}. */
export class PostgresEngine extends PostgresBackend {
  declare readonly leases: Leases & PostgresBackend['leases'];
  declare readonly records: Records & PostgresBackend['records'];
  declare readonly meters: Meters & PostgresBackend['meters'];
  declare readonly joined: Joined<PostgresClient> & PostgresBackend['joined'];

  constructor(...parameters: ConstructorParameters<typeof PostgresBackend>) {
    super(...parameters);
    addFormerNames(this);
  }
}
