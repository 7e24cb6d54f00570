import { addFormerNames, type Leases, type Meters, type Records } from '../../ports/deprecated.ts';
import { QuorateBackend } from './quorate.ts';

/** @deprecated Use {@link QuorateBackend}. */
export class QuorateEngine extends QuorateBackend {
  declare readonly leases: Leases & QuorateBackend['leases'];
  declare readonly records: Records & QuorateBackend['records'];
  declare readonly meters: Meters & QuorateBackend['meters'];

  constructor(...parameters: ConstructorParameters<typeof QuorateBackend>) {
    super(...parameters);
    addFormerNames(this);
  }
}
