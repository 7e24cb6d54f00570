import { type JobStatus, listJobs } from '../features/inspection/jobs.ts';
import { type ListOptions, timeoutIn } from '../features/inspection/options.ts';
import { listOutboxes } from '../features/inspection/outboxes.ts';
import { listQueuesInUse, type QueueStatus, type QueuesOptions } from '../features/inspection/queues.ts';
import { listSagas, type SagaListOptions, type SagaStatus } from '../features/inspection/sagas.ts';
import { listSchedules, type ScheduleStatus } from '../features/inspection/schedules.ts';
import { listWorkflows, type WorkflowStatus } from '../features/inspection/workflows.ts';
import { type HeldLock, heldLocks } from '../features/lock/held-locks.ts';
import { type LostLock, LostLocks } from '../features/lock/lost-locks.ts';
import { listStreams, type StreamStatus } from '../features/stream/status.ts';
import type { OutboxStatus } from '../ports/outbox-store.ts';
import { checkName } from '../runtime/validation/arguments.ts';
import { CoordinatorLifecycle } from './lifecycle.ts';

/** The part of the coordinator that lists what all processes have stored in the backend. */
export abstract class CoordinatorListings<Tx> extends CoordinatorLifecycle<Tx> {
  /**
   * Lists the locks that any process holds, filtered by name prefix. Includes those that semaphores, jobs, outboxes and
   * sagas use internally.
   */
  async locks(prefix: string = '', options?: ListOptions): Promise<readonly HeldLock[]> {
    return heldLocks(this.context.env, this.backend, checkName(prefix, 'prefix'), timeoutIn(options));
  }

  /** Lists the 50 locks most recently lost while any process was using them, the latest first. */
  async lostLocks(options?: ListOptions): Promise<readonly LostLock[]> {
    return this.context.state(LostLocks).list(timeoutIn(options));
  }

  /** Lists every cron job that any instance has declared, with its schedule, next run and recent runs. */
  async cronJobs(options?: ListOptions): Promise<readonly JobStatus[]> {
    return listJobs(this.context, timeoutIn(options));
  }

  /** Lists the queues that contain jobs, are paused or have a worker, by name, with the number of jobs in each state. */
  queues(options?: QueuesOptions): Promise<readonly QueueStatus[]> {
    return listQueuesInUse(this.context, options);
  }

  /** Lists the streams, sorted by name, with the position and lag of each group. */
  async streams(options?: ListOptions): Promise<readonly StreamStatus[]> {
    return listStreams(this.context, timeoutIn(options));
  }

  /** Lists the outboxes that contain messages. */
  async outboxes(options?: ListOptions): Promise<readonly OutboxStatus[]> {
    return listOutboxes(this.context.env, this.backend, timeoutIn(options));
  }

  /** Lists the workflows that have runs, sorted by name, with the number of runs in each state. */
  workflows(options?: QueuesOptions): Promise<readonly WorkflowStatus[]> {
    return listWorkflows(this.context, options);
  }

  /** Lists the queues and workflows that have stored schedules. */
  schedules(options?: QueuesOptions): Promise<readonly ScheduleStatus[]> {
    return listSchedules(this.context, options);
  }

  /** Lists the sagas that are running or stuck, optionally only those defined under `name`. */
  async openSagas(name?: string, options?: SagaListOptions): Promise<readonly SagaStatus[]> {
    return listSagas(this.context, name === undefined ? undefined : checkName(name), options);
  }
}
