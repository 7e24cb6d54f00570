import { addFormerNames, type Leases, type Meters, type Records } from '../../ports/deprecated.ts';
import { EtcdBackend } from './etcd.ts';

/** @deprecated Use {@link EtcdBackend}. */
export class EtcdEngine extends EtcdBackend {
  declare readonly leases: Leases & EtcdBackend['leases'];
  declare readonly records: Records & EtcdBackend['records'];
  declare readonly meters: Meters & EtcdBackend['meters'];

  constructor(...parameters: ConstructorParameters<typeof EtcdBackend>) {
    super(...parameters);
    addFormerNames(this);
  }
}
