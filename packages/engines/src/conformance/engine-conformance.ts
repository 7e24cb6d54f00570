import type { Capability } from '../ports/capabilities.ts';
import { actorStoreCases } from './actor-store.ts';
import { dueCases } from './due-work.ts';
import { eventWaitCases } from './event-waits.ts';
import { failureCases } from './failures.ts';
import { finishTimeCases } from './finish-times.ts';
import { fullCases } from './full-backend.ts';
import { jobConditionCases } from './job-conditions.ts';
import { jobCases } from './jobs.ts';
import { kvCases } from './kv.ts';
import { limitCases } from './limits.ts';
import { listCases } from './lists.ts';
import { guardCases, lockCases } from './locks.ts';
import { expiryCases, onceCases, onceTransactionCases } from './once.ts';
import { outboxCases } from './outboxes.ts';
import { queueFailureCases } from './queue-failures.ts';
import { queueIdentityCases } from './queue-identity.ts';
import { queueManagementCases } from './queue-management.ts';
import { queueOperationCases } from './queue-operations.ts';
import { queueOrderCases } from './queue-order.ts';
import { queueStoreCases } from './queue-store.ts';
import { queueCases } from './queues.ts';
import { registryCases } from './registry.ts';
import { sagaCases } from './sagas.ts';
import { scheduleCases } from './schedules.ts';
import { stalledTransactionCase } from './stalled-transactions.ts';
import { statsCases } from './stats.ts';
import { storeCases } from './stores.ts';
import { streamCases } from './streams.ts';
import type { EngineCase } from './subject.ts';
import { syncTransactionCases } from './sync-transactions.ts';
import { triggerCases } from './triggers.ts';
import { usedIdCases } from './used-ids.ts';
import { valueCases } from './values.ts';
import { hookCases } from './work-hooks.ts';
import { workflowContinuationCases } from './workflow-continuation.ts';
import { workflowDeploymentCases } from './workflow-deployments.ts';
import { workflowFindingCases } from './workflow-finding.ts';
import { workflowListCases } from './workflow-lists.ts';
import { workflowRuleCases } from './workflow-rules.ts';
import { workflowSignalCases } from './workflow-signals.ts';
import { workflowStepCases } from './workflow-steps.ts';
import { workflowStoppingCases } from './workflow-stopping.ts';
import { workflowStorageCases } from './workflow-storage.ts';
import { workflowWithoutCodeCases } from './workflow-without-code.ts';
import { workflowCases } from './workflows.ts';

/**
 * The cases of each capability, and under `core` those for the required members. On a backend that lacks a capability,
 * its cases check at most that the feature is refused with `unsupported`.
 *
 * @example
 * for (const each of capabilityConformance.queues) test(each.name, () => each.run(createSubject()));
 */
export const capabilityConformance: Readonly<Record<'core' | Capability, readonly EngineCase[]>> = {
  core: [
    ...lockCases,
    ...failureCases,
    ...storeCases,
    ...onceCases,
    ...sagaCases,
    ...registryCases,
    ...jobCases,
    ...listCases,
    ...dueCases,
    ...usedIdCases.core,
    ...valueCases.core,
    ...hookCases.core,
    fullCases.calls,
    fullCases.caches,
  ],
  expiry: expiryCases,
  'rate-limits': limitCases,
  queues: [
    ...queueStoreCases,
    ...queueIdentityCases,
    ...queueFailureCases,
    ...queueManagementCases,
    ...jobConditionCases,
    ...finishTimeCases,
    ...queueCases,
    ...queueOperationCases,
    ...scheduleCases.queues,
    ...queueOrderCases,
    ...usedIdCases.queues,
    ...valueCases.queues,
    ...hookCases.queues,
    ...statsCases.queues,
    fullCases.queues,
    fullCases.schedules,
  ],
  workflows: [
    ...workflowCases,
    ...workflowRuleCases,
    ...workflowStoppingCases,
    ...workflowStorageCases,
    ...workflowListCases,
    ...workflowFindingCases,
    ...workflowDeploymentCases,
    ...workflowContinuationCases,
    ...workflowWithoutCodeCases,
    ...scheduleCases.workflows,
    ...workflowStepCases,
    ...workflowSignalCases,
    ...triggerCases,
    ...eventWaitCases,
    ...usedIdCases.workflows,
    ...valueCases.workflows,
    ...hookCases.workflows,
    ...statsCases.workflows,
    fullCases.workflows,
  ],
  streams: [
    ...streamCases,
    ...usedIdCases.streams,
    ...valueCases.streams,
    ...hookCases.streams,
    ...statsCases.streams,
    fullCases.streams,
  ],
  outboxes: [...outboxCases, ...valueCases.outboxes, ...hookCases.outboxes, fullCases.outboxes],
  actors: [...actorStoreCases, fullCases.actors],
  kv: kvCases,
  guard: guardCases,
  transactions: [...onceTransactionCases, stalledTransactionCase],
  'sync-transactions': syncTransactionCases,
};

/**
 * The test cases that every backend must pass. They depend on no test runner and no real clock, so they run against
 * real servers and in simulation.
 *
 * @example
 * for (const each of engineConformance) test(each.name, () => each.run(createSubject()));
 */
export const engineConformance: readonly EngineCase[] = Object.values(capabilityConformance).flat();
