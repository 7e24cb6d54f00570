/** Spreads long commands over several event-loop turns. */
import type { CommandContext } from '../commands/command.ts';
import { encodeInSlices } from '../resp/encoder.ts';
import type { Reply } from '../resp/reply.ts';
import { nextTurn } from '../timing.ts';
import { runUnsliced, type Steps } from './steps.ts';

/**
 * Runs the steps of a command, and delays the client's later commands until they are done. A command that needs only
 * one slice stays synchronous. In a transaction all steps run immediately, because `EXEC` has checked their cost.
 */
export function runSliced(context: CommandContext, steps: Steps<Reply | Promise<Reply>>): Reply | Promise<Reply> {
  if (context.transaction.isRunning || context.keyspace.isLinearizable) return runUnsliced(steps);
  const first = steps.next();
  if (first.done === true) return first.value;
  const reply = runRemaining(context, steps, first.value).then((result) =>
    runRemaining(context, encodeInSlices(result, context.version), undefined),
  );
  context.holdUntil(reply, 'continue');
  return reply;
}

/** Runs steps, starting in the next turn and after `pending`. */
export async function runRemaining<T>(
  { gateway }: Pick<CommandContext, 'gateway'>,
  steps: Steps<T>,
  pending: Promise<unknown> | undefined,
): Promise<Awaited<T>> {
  for (let write = pending; ; ) {
    await write;
    await nextTurn(gateway.env);
    const step = gateway.keyspace.atOneTime(() => steps.next());
    if (step.done === true) return await step.value;
    write = step.value;
  }
}
