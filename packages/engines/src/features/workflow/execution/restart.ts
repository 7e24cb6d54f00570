/**
 * Ends a generation of a run. The worker settles the run's job with a `release`, which atomically replaces the payload
 * and deletes the generation's journal and inbox records. Every earlier write is safe to repeat after a crash.
 */
import type { QueueOutcome } from '../../../ports/queue-store.ts';
import { randomId } from '../../../runtime/random-id.ts';
import { Operation } from '../../../runtime/tracing/operation.ts';
import { checkSize } from '../../../runtime/values/size.ts';
import { VALUE_MAX_BYTES as JOB_MAX_BYTES } from '../../queue-jobs/new-jobs.ts';
import { carriedDigests, nextEpochOf, remembered } from '../storage/format/generations.ts';
import {
  type Cancellation,
  messageKey,
  type Restart,
  type RunData,
  type RunPayload,
  type Signal,
  storedLimits,
} from '../storage/format/run.ts';
import { FORMAT } from '../storage/format/versions.ts';
import { copyFor, countRelays, hasReceivedStart, type Succession } from '../storage/next-run.ts';
import { RunView } from '../storage/run-view.ts';
import type { FunctionHost } from './function/function-host.ts';
import { type ClaimedRun, claimLost, type Journal } from './journal/journal.ts';

const RESTART = new Operation('workflow.restart');

type Run = ClaimedRun & { readonly journal: Journal };

/** Returns the outcome of a run whose function has returned `wf.restart(input)`. */
export async function restartOutcome(run: Run, host: FunctionHost, input: unknown): Promise<QueueOutcome> {
  const { definition, data, journal, id } = run;
  const { context, name, version } = definition;
  const { messages } = journal;
  // Collect the inbox positions of the unreceived signals, in the kernel's order of delivery. The kernel never sees a
  // signal that its schema has rejected, so those come from `messages.unread` and are last.
  const unread = new Set([...host.kernel.unreadSignals, ...messages.unread.positions]);
  return endGeneration(run, host, unread, messages.cancellation, ({ ended, relaysPending, events, ...start }) => {
    const restart: Restart = {
      ...start,
      epoch: nextEpochOf(data),
      count: (data.restart?.count ?? 0) + 1,
      ...remembered(context.values, data, ended, relaysPending),
      events: events.remembered(),
      hasReceivedStart: hasReceivedStart(data, ended) || undefined,
    };
    const { $input: _, redrive: _redrive, ...kept } = data as RunPayload;
    const next: RunData = { ...kept, format: FORMAT, version, input, limits: storedLimits(definition), restart };
    const text = checkSize('the input', JSON.stringify(context.values.pack(next, ['input'])), JOB_MAX_BYTES);
    if (RESTART.isObserved) RESTART.begin({ engine: context.backend.name, name, id })();
    return text;
  });
}

/** The data from which the next generation's payload is built. */
type Ending = Omit<Succession, 'code' | 'first' | 'replacing'>;

/**
 * Ends a generation of a run, and returns the `release` outcome that begins the next generation. Before that, it sends
 * the reply `unanswered` to each request that is not in `carried` and has no reply. It also posts the `carried` signals
 * and `cancellation` to the inbox again.
 *
 * @param carried The inbox positions of the signals to copy to the next generation, in the order of delivery.
 */
export async function endGeneration(
  run: Run,
  host: FunctionHost,
  carried: ReadonlySet<number>,
  cancellation: Cancellation | undefined,
  payloadOf: (ending: Ending) => string,
): Promise<QueueOutcome> {
  const { definition, data, journal, store, jobId } = run;
  const { messages } = journal;
  const inboxFrom = journal.seen;
  const ended = [...messages.signals].filter(([position]) => !carried.has(position)).map(([, signal]) => signal);
  const totals = { ...messages.totals };
  const restartId = randomId(definition.context.env);
  const { cancellationCount } = messages;
  const unanswered = ended.flatMap(({ replyTo }) =>
    replyTo === undefined || host.replied.has(replyTo) ? [] : replyTo,
  );
  // A reply cannot be changed, and the store accepts it even from a worker that has lost its claim. So write a
  // checkpoint first. It succeeds only if this worker still has the claim, and no failover has lost any journal or
  // inbox record that this worker has read.
  if (unanswered.length > 0) await journal.checkpoint();
  await Promise.all(unanswered.map((replyTo) => journal.reply(replyTo, { kind: 'unanswered' })));
  const copies = (await signalsAt(run, carried)).map((signal) => copyFor(restartId, signal));
  if (copies.length > 0 || cancellation !== undefined) {
    await journal.persist(() => Promise.all(copies.map((message) => store.post(jobId, message))));
    if (cancellation !== undefined) await journal.persist(() => store.post(jobId, cancellation));
    // Read the posted copies back from the inbox. The store accepts the checkpoint below only if it still has all that
    // this worker has read, so a failover cannot lose the copies unnoticed.
    await journal.refresh();
    const lacksCancellation = cancellation !== undefined && messages.cancellationCount === cancellationCount;
    const stored = [...(messages.copies.get(restartId)?.keys ?? [])];
    if (lacksCancellation || copies.some((signal, index) => messageKey(signal) !== stored[index])) throw claimLost();
  }
  const relaysPending = await journal.persist(() => countRelays(store, jobId, data, ended));
  const journalFrom = await journal.checkpoint();
  const start = { id: restartId, journal: journalFrom, inbox: inboxFrom, carried: carriedDigests(copies) };
  const text = payloadOf({ ...start, ended, relaysPending, events: journal.events });
  const signals = {
    count: Math.max(0, totals.count - carried.size),
    sizeBytes: Math.max(0, totals.sizeBytes - (messages.copies.get(restartId)?.sizeBytes ?? 0)),
  };
  const restart = { data: text, journalFrom, inboxFrom, signals };
  return { kind: 'release', delayMs: 0, version: definition.version, follows: { journal: journalFrom + 1 }, restart };
}

/**
 * Reads the signals at these positions from the stored inbox. The values in memory may have been transformed by their
 * schemas, and a copy needs the original.
 */
export async function signalsAt(
  { store, jobId, data, journal }: Run,
  positions: ReadonlySet<number>,
): Promise<Signal[]> {
  if (positions.size === 0) return [];
  const found = await journal.persist(() => new RunView(store, jobId, data).messagesAt(positions));
  return [...positions].map((position) => {
    const message = found.get(position);
    // If this is not the signal that was read at this position before, a failover has changed the inbox.
    if (message?.kind !== 'signal' || message.id !== journal.messages.signals.get(position)?.id) throw claimLost();
    return message;
  });
}
