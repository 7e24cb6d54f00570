/**
 * An operator's command travels through the backend, so that it needs no connection to the hosts. The operator stores
 * this record, the shard's owner executes it and adds the result, and the operator deletes it.
 */
import { EngineError } from '@quorate/engines';
import type { CommandRequest, Outcome } from '../runtime/messages.ts';

export type CommandStep = Pick<CommandRequest, 'actor' | 'action' | 'messages'>;

export interface CommandRecord {
  /** The server's time at which the operator stops waiting. */
  readonly expiresAt: number;
  /** All their actors are in one shard. */
  readonly steps: readonly CommandStep[];
  /** The outcome of each step, once all have been executed. */
  readonly outcomes?: readonly Outcome[] | undefined;
}

const FORMAT = 1;

export const encodeCommand = (command: CommandRecord): Uint8Array =>
  new TextEncoder().encode(JSON.stringify({ format: FORMAT, ...command }));

export function decodeCommand(bytes: Uint8Array): CommandRecord {
  const { format, expiresAt, steps, outcomes } = JSON.parse(new TextDecoder().decode(bytes));
  if (format !== FORMAT) throw new EngineError('unsupported', `the command has format ${format}: upgrade Quorate`);
  return { expiresAt, steps, outcomes };
}
