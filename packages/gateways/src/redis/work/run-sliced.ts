/** Spreads long commands over several event-loop turns. */
import { nextTurn } from '@quorate/env/async';
import type { CommandContext } from '../commands/command.ts';
import { encodeInSlices } from '../resp/encoder.ts';
import { ErrorReply, type Reply, toErrorReply } from '../resp/reply.ts';
import { runUnsliced, type Steps } from './steps.ts';

/**
 * Runs the steps of a command, and delays the client's later commands until they are done. A command that needs only
 * one slice stays synchronous. In a transaction all steps run immediately, because `EXEC` has checked their cost.
 */
export function runSliced(context: CommandContext, steps: Steps<Reply | Promise<Reply>>): Reply | Promise<Reply> {
  if (context.transaction.isRunning || context.keyspace.isLinearizable) return runUnsliced(steps);
  const first = steps.next();
  if (first.done === true) return first.value;
  const reply = runRemaining(context, steps, first.value, failPartway).then((result) =>
    runRemaining(context, encodeInSlices(result, context.version), undefined),
  );
  context.holdUntil(reply, 'continue');
  return reply;
}

/** The error of a batch describes only that batch, so the client must also learn that the later ones did not run. */
function failPartway(error: unknown): never {
  const { message } = toErrorReply(error);
  throw new ErrorReply(`${message} (this applies to one batch of a large command; its later batches did not run)`);
}

/** Runs steps, starting in the next turn and after `pending`. `onWriteError` can replace the error of a write. */
export async function runRemaining<T>(
  { gateway }: Pick<CommandContext, 'gateway'>,
  steps: Steps<T>,
  pending: Promise<unknown> | undefined,
  onWriteError?: (error: unknown) => never,
): Promise<Awaited<T>> {
  for (let write = pending; ;) {
    await write?.catch(onWriteError);
    await nextTurn(gateway.env);
    const step = gateway.keyspace.atOneTime(() => steps.next());
    if (step.done === true) return await step.value;
    write = step.value;
  }
}
