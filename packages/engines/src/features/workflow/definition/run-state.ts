/**
 * The state of a run.
 *
 * - `queued`: it waits for a worker or for its key.
 * - `running`: a worker is executing it.
 * - `waiting`: it waits for a time, a signal, an event, a child or the limits of a step.
 * - `stuck`: it cannot continue until someone fixes the cause and redrives it.
 * - `completed`: its function has returned.
 * - `failed`, `cancelled`: its function has thrown, or it was cancelled. Its compensations have run.
 * - `terminated`: it was stopped without compensation.
 */
export type WorkflowRunState =
  'queued' | 'running' | 'waiting' | 'stuck' | 'completed' | 'failed' | 'cancelled' | 'terminated';
