export { type WorkflowCallTraits, type WorkflowCallType, workflowTraitsOf } from '../workflow/call-types.ts';
export type { WorkflowDefect, WorkflowEffect, WorkflowMatch, WorkflowProgress } from '../workflow/effects.ts';
export {
  describeWorkflowCall,
  type WorkflowCall,
  type WorkflowCallEntry,
  type WorkflowCallEvent,
  type WorkflowCallId,
  type WorkflowCauses,
  type WorkflowEntry,
  type WorkflowEventSource,
  type WorkflowFailure,
  type WorkflowMessage,
  type WorkflowOutcome,
  type WorkflowRedrive,
  workflowCallKey,
} from '../workflow/journal.ts';
export { type ContinuedJournal, continuedJournal } from '../workflow/redrive.ts';
export { type PlannedCall, planRedrive, type RedriveChoices, type RedrivePlan } from '../workflow/redrive-plan.ts';
export { WorkflowReplay } from '../workflow/replay.ts';
export {
  CommitCoordinator,
  type CommitCoordinatorEffect,
  type CommitCoordinatorInput,
  type CommitCoordinatorOptions,
  type CoordinatedTransaction,
} from './commit-coordinator.ts';
export { CommitParticipant } from './commit-participant.ts';
export type {
  CommitParticipantEffect,
  CommitParticipantInput,
  CommitParticipantOptions,
  EndedTransaction,
  ParticipatedTransaction,
} from './commit-participant-types.ts';
export type {
  CoordinatorMessage,
  CoordinatorRecord,
  Outcome,
  ParticipantMessage,
  ParticipantRecord,
  TransactionId,
  Vote,
} from './commit-protocol.ts';
export { type DecisionCommand, DecisionRegister } from './decision-register.ts';
export {
  type FrozenKeys,
  IdempotencyKeys,
  type IdempotencyKeysOptions,
  type KeyEntry,
  type KeyResult,
} from './idempotency-keys.ts';
export {
  type FrozenSession,
  IdempotentReceiver,
  type IdempotentReceiverOptions,
  type Reception,
} from './idempotent-receiver.ts';
export { type OrderedMap, SortedArrayMap } from './ordered-map.ts';
export { type FrozenOutbox, Outbox, type OutboxEntry, type OutboxOptions, type ParkedKey } from './outbox.ts';
export {
  OutboxRelay,
  type OutboxRelayEffect,
  type OutboxRelayInput,
  type OutboxRelayOptions,
} from './outbox-relay.ts';
export {
  resumeSaga,
  runSaga,
  type SagaContext,
  type SagaEnd,
  type SagaLog,
  type SagaRequest,
  settleSaga,
} from './saga.ts';
export {
  type SagaCall,
  SagaPlan,
  type SagaPlanOptions,
  SagaRefusal,
  type SagaScope,
  type SagaStep,
  type SagaUndo,
} from './saga-plan.ts';
export type { SagaDirection, SagaOutcome, SagaRecord } from './saga-state.ts';
export { type FrozenStore, type PinnedStore, VersionedStore } from './versioned-store.ts';
export { Cell, type Version, versionAt, versionBefore } from './versioned-value.ts';
