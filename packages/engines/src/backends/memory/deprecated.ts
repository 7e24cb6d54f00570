import { addFormerNames, type Leases, type Meters, type Records } from '../../ports/deprecated.ts';
import { MemoryBackend } from './memory-engine.ts';

/** @deprecated Use {@link MemoryBackend}. */
export class MemoryEngine extends MemoryBackend {
  declare readonly leases: Leases & MemoryBackend['leases'];
  declare readonly records: Records & MemoryBackend['records'];
  declare readonly meters: Meters & MemoryBackend['meters'];

  constructor(...parameters: ConstructorParameters<typeof MemoryBackend>) {
    super(...parameters);
    addFormerNames(this);
  }
}
