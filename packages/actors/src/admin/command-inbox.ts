/** The owner's side of an operator's commands. See `command-record.ts`. */
import { isOutage } from '@quorate/engines/internal';
import { sleepUnlessAborted } from '@quorate/env/async';
import { Instant, reasonOf } from '@quorate/patterns/base';
import { commandIn } from '../directory/record-keys.ts';
import type { CommandRequest, Outcome, Respond, Response } from '../runtime/messages.ts';
import type { Scope } from '../runtime/scope.ts';
import { decodeCommand, encodeCommand } from './command-record.ts';

export interface InboxOwner {
  owns(shard: number): boolean;
  submit(request: CommandRequest, deadline: Instant, respond: Respond): void;
}

const RETRY_MS = 100;

export class CommandInbox {
  readonly #scope: Scope;
  readonly #owner: InboxOwner;
  /** The keys of the commands in progress. */
  readonly #running = new Set<string>();

  constructor(scope: Scope, owner: InboxOwner) {
    this.#scope = scope;
    this.#owner = owner;
  }

  /** Starts the commands among the group's records that are for this process. */
  observe(keys: readonly string[]): void {
    for (const key of keys) {
      const command = commandIn(key);
      if (command === undefined || this.#running.has(key) || !this.#owner.owns(command.shard)) continue;
      this.#running.add(key);
      void this.#run(key, command.shard, command.id)
        .catch((error: unknown) => {
          const message = `cannot execute a command to the actors: ${reasonOf(error)}`;
          if (!isOutage(error)) this.#scope.warn('QUORATE_ACTORS', 'command', message, error);
        })
        .finally(() => this.#running.delete(key));
    }
  }

  async #run(key: string, shard: number, caller: string): Promise<void> {
    const { records, request, now } = this.#scope;
    const stored = await request('reading a command', () => records.get(key));
    if (stored === undefined) return;
    const command = decodeCommand(stored.value);
    const { expiresAt, steps } = command;
    if (now() >= expiresAt)
      return void (await request('deleting a command', () => records.put(key, undefined, stored.revision)));
    if (command.outcomes !== undefined) return;
    const outcomes = await Promise.all(
      steps.map((step, index) => {
        const id = { caller, sequence: index + 1, floor: 1, expiresAt, isRetry: true };
        return this.#execute(shard, { ...step, kind: 'command', id });
      }),
    );
    if (!outcomes.every((outcome) => outcome !== undefined)) return;
    const value = encodeCommand({ ...command, outcomes });
    await request('completing a command', () => records.put(key, value, stored.revision));
  }

  /** Resolves with undefined if the command has expired, or is left to the shard's next owner. */
  async #execute(shard: number, request: CommandRequest): Promise<Outcome | undefined> {
    const { env, now, stopped } = this.#scope;
    const deadline = Instant.add(env.clock.monotonic(), request.id.expiresAt - now());
    while (!stopped.aborted && this.#owner.owns(shard) && env.clock.monotonic() < deadline) {
      const response = await new Promise<Response>((resolve) => this.#owner.submit(request, deadline, resolve));
      if (response.kind !== 'retry') return response.outcome;
      await sleepUnlessAborted(env, RETRY_MS, stopped);
    }
    return undefined;
  }
}
