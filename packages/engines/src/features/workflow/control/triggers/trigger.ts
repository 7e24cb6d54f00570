/**
 * Implements `workflow.on()`. It applies the actions of a batch in order, and stores those that are refused or have
 * come before their run.
 */

import { Batcher } from '@quorate/env/async';
import { heapSizeOf } from '@quorate/patterns/resilience';
import type { NewQueueJob } from '../../../../ports/queue-store.ts';
import { isTransient } from '../../../../runtime/errors/classify.ts';
import { EngineError } from '../../../../runtime/errors/engine-error.ts';
import { inRequests } from '../../../queue/producer/job-trigger.ts';
import { type ActionTry, type Cause, isRefusal, StoredActions } from '../../../queue/producer/stored-actions.ts';
import type { TriggerTarget } from '../../../queue/producer/triggers.ts';
import type { Companion } from '../../../queue-jobs/companion-queues.ts';
import { BATCH } from '../../storage/format/records.ts';
import type { Start } from '../../storage/run-starts.ts';
import type { RunStore } from '../../storage/run-store.ts';
import {
  type MessageEffect,
  RunActions,
  type RunEffect,
  type StartEffect,
  startsRun,
  type TriggeredRuns,
  type WorkflowTriggerAction,
} from './run-actions.ts';
import { type HasPassed, TriggerProgress } from './trigger-progress.ts';

/** What the actions of one batch share. */
interface Batch {
  /** The job ids of the runs that have unfinished stored actions. Later actions must not overtake those. */
  readonly blocked: Set<string>;
  hasPassed?: Promise<HasPassed>;
}

export class RunTrigger implements TriggerTarget<WorkflowTriggerAction, RunEffect> {
  readonly kind = 'workflow';
  readonly name: string;
  readonly stored: StoredActions<WorkflowTriggerAction>;
  readonly companion: Companion;
  readonly #store: RunStore;
  readonly #actions: RunActions;
  readonly #progress: TriggerProgress;
  /** Adds the jobs of new runs. It combines the runs from all partitions of the stream into shared requests. */
  readonly #starts: Batcher<readonly NewQueueJob[], Start[]>;

  constructor(runs: TriggeredRuns) {
    const { store } = runs;
    this.name = store.workflow;
    this.#store = store;
    this.#actions = new RunActions(runs);
    this.#progress = new TriggerProgress(store);
    this.stored = new StoredActions(store.context, store.queue);
    this.companion = this.stored.companion((action) => this.#retry(action));
    const send = (lists: readonly (readonly NewQueueJob[])[]): Promise<Start[][]> => addRuns(store, lists);
    this.#starts = new Batcher({ ...BATCH, concurrentMax: 4, isolates: (error) => !isTransient(error), send });
  }

  register(stream: string, group: string): Promise<void> {
    return this.#progress.register(stream, group);
  }

  prepare(action: WorkflowTriggerAction, cause: Cause): Promise<RunEffect> {
    return this.#actions.prepare(action, cause);
  }

  sizeOf(effect: RunEffect): number {
    return effect.kind === 'start' ? effect.job.data.length : heapSizeOf(effect.action);
  }

  async apply(effects: readonly RunEffect[], signal: AbortSignal): Promise<void> {
    // A start only wakes the actions that wait for its run, which is not worth a request while none is known.
    const looksUp = this.stored.isInUse || effects.some(({ kind }) => kind !== 'start');
    const pending = looksUp ? await this.stored.pending(effects.map(({ jobId }) => jobId)) : new Map<string, never>();
    const batch: Batch = { blocked: new Set(pending.keys()) };
    for (const round of roundsOf(effects)) {
      signal.throwIfAborted();
      const writes = round.flatMap((effect) => (effect.kind === 'start' ? [] : this.#send(effect, batch)));
      writes.push(this.#start(round.filter((effect) => effect.kind === 'start')));
      // Wait for all writes before throwing. Otherwise the retry of the batch could overtake one that is still in
      // flight.
      for (const result of await Promise.allSettled(writes)) if (result.status === 'rejected') throw result.reason;
    }
    const starts = effects.filter((effect) => effect.kind === 'start' || startsRun(effect));
    await this.stored.wake([...new Set(starts.map(({ jobId }) => jobId))].flatMap((id) => pending.get(id) ?? []));
  }

  async #start(effects: readonly StartEffect[]): Promise<void> {
    if (effects.length === 0) return;
    const jobs = effects.map(({ job }) => job);
    const length = jobs.reduce((sum, { data }) => sum + data.length, 0);
    for (const [at, start] of (await this.#starts.add(jobs, length)).entries())
      if (!start.isNew) await this.#storeIfRefused(effects[at]!, this.#actions.checkStart(effects[at]!, start, false));
  }

  async #send(effect: MessageEffect, batch: Batch): Promise<void> {
    const { action, cause, jobId } = effect;
    let run = await this.#actions.runOf(effect);
    const isEarly = run === undefined && !startsRun(effect);
    let mustWait = batch.blocked.has(jobId) && (isEarly || run !== undefined);
    if (isEarly && !mustWait) {
      batch.hasPassed ??= this.#progress.load();
      mustWait = !(await batch.hasPassed)(cause.event!);
      // Another trigger may have started the run just before it passed the event.
      if (!mustWait) run = await this.#actions.runOf(effect);
    }
    if (!mustWait) return this.#storeIfRefused(effect, this.#actions.send(effect, run), batch);
    batch.blocked.add(jobId);
    await this.stored.add(action, cause, jobId, isEarly);
  }

  async #storeIfRefused({ action, cause, jobId }: RunEffect, applying: Promise<void>, batch?: Batch): Promise<void> {
    try {
      await applying;
    } catch (error) {
      if (!isRefusal(error)) throw error;
      // The stored action is tried once more, and may succeed then.
      batch?.blocked.add(jobId);
      await this.stored.add(action, cause, jobId);
    }
  }

  /** Tries a stored action. Returns false if it has to wait for other triggers. */
  async #retry({ action, cause, isEarly, isRedriven }: ActionTry<WorkflowTriggerAction>): Promise<boolean> {
    if (cause.event === undefined && !isRedriven) {
      const { signal: id, name } = action as { readonly signal: string; readonly name: string };
      const message = `run ${id} of workflow ${this.name} was replaced by the next run without receiving the signal ${name}`;
      throw new EngineError('refused', message, { reason: 'run-finished' });
    }
    const effect = await this.#actions.prepare(action, cause);
    if (effect.kind === 'start') {
      const [start] = await this.#store.starts.add([effect.job]);
      await this.#actions.checkStart(effect, start!, isRedriven);
      return true;
    }
    let run = await this.#actions.runOf(effect);
    if (run === undefined && isEarly && !isRedriven) {
      if (!(await this.#progress.load())(cause.event!)) return false;
      run = await this.#actions.runOf(effect);
    }
    await this.#actions.send(effect, run, { isEarly, isRedriven });
    return true;
  }
}

/** Adds the runs of several batches. A request must not have an id twice, so the repeats of an id follow in others. */
async function addRuns(store: RunStore, lists: readonly (readonly NewQueueJob[])[]): Promise<Start[][]> {
  const starts = new Map<NewQueueJob, Start>();
  const parts: NewQueueJob[][] = [];
  for (const twins of Map.groupBy(lists.flat(), ({ id }) => id).values())
    for (const [at, job] of twins.entries()) {
      parts[at] ??= [];
      parts[at].push(job);
    }
  for (const jobs of parts.flatMap((part) => [...inRequests(part)]))
    for (const [at, start] of (await store.starts.add(jobs)).entries()) starts.set(jobs[at]!, start);
  return lists.map((jobs) => jobs.map((job) => starts.get(job)!));
}

/**
 * Groups effects into rounds, which are written one after another. Effects with the same event key or the same run must
 * keep their order, so they go into different rounds. Consecutive starts may share a round, because one request adds
 * them in order.
 */
function roundsOf(effects: readonly RunEffect[]): RunEffect[][] {
  const rounds: RunEffect[][] = [];
  const latest = new Map<string, { readonly round: number; readonly isStart: boolean }>();
  for (const effect of effects) {
    const isStart = effect.kind === 'start';
    const subjects = [`key ${effect.cause.event!.key}`, `run ${effect.id}`];
    const firstRoundAfter = (subject: string): number => {
      const earlier = latest.get(subject);
      return earlier === undefined ? 0 : earlier.round + (isStart && earlier.isStart ? 0 : 1);
    };
    const round = Math.max(...subjects.map(firstRoundAfter));
    for (const subject of subjects) latest.set(subject, { round, isStart });
    rounds[round] ??= [];
    rounds[round].push(effect);
  }
  return rounds;
}
