/**
 * Validates what a workflow function produces against the workflow's schemas: the result, the replies and the output.
 */
import { reasonOf } from '@quorate/patterns/base';
import { isCallbackFailure } from '../../../../runtime/errors/classify.ts';
import { shown } from '../../../../runtime/errors/engine-error.ts';
import { errorDetailsOf } from '../../../../runtime/errors/error-details.ts';
import { type QueueSchema, validated, validatedEagerly } from '../../../queue-jobs/schema.ts';
import type { Definition } from '../../definition/options.ts';
import { type Outcome, storable } from '../../storage/format/run.ts';

async function checked(schema: QueueSchema | undefined, what: string, outcome: Outcome): Promise<Outcome> {
  if (schema === undefined || outcome.kind !== 'done') return outcome;
  const output = await validated(schema, storable(what, outcome.value), what, 'workflow');
  return { kind: 'done', value: storable(what, output) };
}

/**
 * Validates the result of a run, and rejects if it does not match the schema. The schema applies only to runs of the
 * current version.
 */
export const checkedResult = (definition: Definition, version: number, outcome: Outcome): Promise<Outcome> =>
  checked(version === definition.version ? definition.result : undefined, 'the result', outcome);

/**
 * Validates a reply. If it does not match its schema, this returns a failure to send instead, so that the sender of the
 * request does not keep waiting.
 */
export async function checkedReply(definition: Definition, request: string, outcome: Outcome): Promise<Outcome> {
  const { context, name, replies } = definition;
  try {
    return await checked(replies.get(request), `the reply to ${shown(request)}`, outcome);
  } catch (error) {
    if (isCallbackFailure(error)) throw error;
    const message = `workflow ${name} has rejected a request instead of replying: ${reasonOf(error)}`;
    context.warnings.once('QUORATE_WORKFLOW', message, { key: `reply ${name} ${request}`, error });
    return { kind: 'failed', error: errorDetailsOf(error) };
  }
}

/** Validates the chunks that one attempt of a step emits. They keep their order even if the schema is asynchronous. */
export class CheckedChunks {
  readonly #schema: QueueSchema;
  readonly #emit: (value: unknown) => void;
  #pending: Promise<void> | undefined;

  constructor(schema: QueueSchema, emit: (value: unknown) => void) {
    this.#schema = schema;
    this.#emit = emit;
  }

  /** Validates a chunk, and emits it after all earlier chunks. Throws if the schema rejects it synchronously. */
  add(value: unknown): void {
    const output = validatedEagerly(this.#schema, storable('the chunk', value), 'the chunk', 'workflow');
    if (this.#pending === undefined && !(output instanceof Promise)) this.#emit(output);
    else {
      this.#pending = Promise.all([output, this.#pending]).then(([chunk]) => this.#emit(chunk));
      this.#pending.catch(() => {});
    }
  }

  /** Waits until all chunks have been validated and emitted. Rejects if the schema has rejected one asynchronously. */
  async drain(): Promise<void> {
    await this.#pending;
  }
}
