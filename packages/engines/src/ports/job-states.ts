/**
 * The state of a job in a queue.
 *
 * - `waiting`: it is due, and waits for a worker or for its key.
 * - `delayed`: its delay, or the delay before its next attempt, has not passed yet.
 * - `running`: a worker has claimed it.
 * - `completed`, `dead`, `cancelled`: it has finished. A `dead` job is a dead letter, which can be redriven.
 */
export type QueueJobState = 'waiting' | 'delayed' | 'running' | FinishedJobState;

/** The states of a job that will not run again by itself. */
export type FinishedJobState = 'completed' | 'dead' | 'cancelled';
