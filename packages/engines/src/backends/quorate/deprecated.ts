import { addFormerNames, type Leases, type Records } from '../../ports/deprecated.ts';
import { QuorateBackend } from './quorate.ts';

/** @deprecated Use {@link QuorateBackend}. */
export class QuorateEngine extends QuorateBackend {
  declare readonly leases: Leases & QuorateBackend['leases'];
  declare readonly records: Records & QuorateBackend['records'];

  constructor(...parameters: ConstructorParameters<typeof QuorateBackend>) {
    super(...parameters);
    addFormerNames(this);
  }
}
