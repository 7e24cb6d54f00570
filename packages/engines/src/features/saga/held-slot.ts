import type { LockHandle } from '../lock/lock-handle.ts';
import type { SagaJournal } from './journal.ts';
import type { SagaDefinition } from './saga-definition.ts';

/** A slot that this process holds. */
export interface HeldSlot<Tx, I, R> {
  readonly definition: SagaDefinition<Tx, I, R>;
  readonly number: number;
  readonly lease: LockHandle<Tx>;
  readonly journal: SagaJournal<Tx, I, R>;
}
