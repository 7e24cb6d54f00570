export { type WorkflowCallTraits, type WorkflowCallType, workflowTraitsOf } from './call-types.ts';
export type { WorkflowDefect, WorkflowEffect, WorkflowMatch, WorkflowProgress } from './effects.ts';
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
} from './journal.ts';
export { type ContinuedJournal, continuedJournal } from './redrive.ts';
export { type PlannedCall, planRedrive, type RedriveChoices, type RedrivePlan } from './redrive-plan.ts';
export { WorkflowReplay } from './replay.ts';
