import { addFormerNames, type Joined, type Leases, type Meters, type Records } from '../../ports/deprecated.ts';
import type { MysqlClient } from './client.ts';
import { MysqlBackend } from './mysql.ts';

/** @deprecated Use {@link MysqlBackend}. */
export class MysqlEngine extends MysqlBackend {
  declare readonly leases: Leases & MysqlBackend['leases'];
  declare readonly records: Records & MysqlBackend['records'];
  declare readonly meters: Meters & MysqlBackend['meters'];
  declare readonly joined: Joined<MysqlClient> & MysqlBackend['joined'];

  constructor(...parameters: ConstructorParameters<typeof MysqlBackend>) {
    super(...parameters);
    addFormerNames(this);
  }
}
