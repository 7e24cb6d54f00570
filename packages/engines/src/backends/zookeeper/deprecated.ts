import { addFormerNames, type Leases, type Records } from '../../ports/deprecated.ts';
import { ZooKeeperBackend } from './zookeeper.ts';

/** @deprecated Use {@link ZooKeeperBackend}. */
export class ZooKeeperEngine extends ZooKeeperBackend {
  declare readonly leases: Leases & ZooKeeperBackend['leases'];
  declare readonly records: Records & ZooKeeperBackend['records'];

  constructor(...parameters: ConstructorParameters<typeof ZooKeeperBackend>) {
    super(...parameters);
    addFormerNames(this);
  }
}
