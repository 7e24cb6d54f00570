import type { Capability } from '../ports/capabilities.ts';
import { jobCases } from './coordination/jobs.ts';
import { limitCases } from './coordination/limits.ts';
import { guardCases, lockCases } from './coordination/locks.ts';
import { expiryCases, onceCases, onceTransactionCases } from './coordination/once.ts';
import { registryCases } from './coordination/registry.ts';
import { actorStoreCases } from './data/actor-store.ts';
import { kvCases } from './data/kv.ts';
import { storeCases } from './data/stores.ts';
import { valueCases } from './data/values.ts';
import { dueCases } from './due-work.ts';
import { failureCases } from './failures.ts';
import { finishTimeCases } from './finish-times.ts';
import { fullCases } from './full-backend.ts';
import { listCases } from './lists.ts';
import { jobConditionCases } from './queues/job-conditions.ts';
import { queueFailureCases } from './queues/queue-failures.ts';
import { queueIdentityCases } from './queues/queue-identity.ts';
import { queueManagementCases } from './queues/queue-management.ts';
import { queueOperationCases } from './queues/queue-operations.ts';
import { queueOrderCases } from './queues/queue-order.ts';
import { queueStoreCases } from './queues/queue-store.ts';
import { queueCases } from './queues/queues.ts';
import { scheduleCases } from './queues/schedules.ts';
import { usedIdCases } from './queues/used-ids.ts';
import { statsCases } from './stats.ts';
import { streamCases } from './streams/streams.ts';
import { triggerCases } from './streams/triggers.ts';
import type { EngineCase } from './subject.ts';
import { outboxCases } from './transactions/outboxes.ts';
import { sagaCases } from './transactions/sagas.ts';
import { stalledTransactionCase } from './transactions/stalled-transactions.ts';
import { syncTransactionCases } from './transactions/sync-transactions.ts';
import { hookCases } from './work-hooks.ts';
import { eventWaitCases } from './workflows/event-waits.ts';
import { workflowContinuationCases } from './workflows/workflow-continuation.ts';
import { workflowDeploymentCases } from './workflows/workflow-deployments.ts';
import { workflowFindingCases } from './workflows/workflow-finding.ts';
import { workflowListCases } from './workflows/workflow-lists.ts';
import { workflowRuleCases } from './workflows/workflow-rules.ts';
import { workflowSignalCases } from './workflows/workflow-signals.ts';
import { workflowStepCases } from './workflows/workflow-steps.ts';
import { workflowStoppingCases } from './workflows/workflow-stopping.ts';
import { workflowStorageCases } from './workflows/workflow-storage.ts';
import { workflowWithoutCodeCases } from './workflows/workflow-without-code.ts';
import { workflowCases } from './workflows/workflows.ts';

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
