import { addFormerNames, type Leases, type Records } from '../../ports/deprecated.ts';
import { ConsulBackend } from './consul.ts';

/** @deprecated Use {@link ConsulBackend}. */
export class ConsulEngine extends ConsulBackend {
  declare readonly leases: Leases & ConsulBackend['leases'];
  declare readonly records: Records & ConsulBackend['records'];

  constructor(...parameters: ConstructorParameters<typeof ConsulBackend>) {
    super(...parameters);
    addFormerNames(this);
  }
}
