import type { Operation } from '../operation.ts';
import { HistoryFormatError } from './history-format-error.ts';
import { type HistoryLine, isNemesis, readHistoryLines } from './history-lines.ts';

/** An event to draw next to the operations, such as a fault or a server log line. */
export interface Annotation {
  /** Annotations with the same lane share a row. */
  readonly lane: string;
  readonly text: string;
  /** The start time, on the same scale as `Operation.call`. */
  readonly from: number;
  /** The end time. Omit it for an instant, or use Infinity for an event that never ends. */
  readonly to?: number;
}

export interface History<Input, Output> {
  /** `call` and `return` are line numbers, with a fraction where a line holds several operations. */
  readonly operations: readonly Operation<Input, Output>[];
  /** The activity of non-client processes. */
  readonly annotations: readonly Annotation[];
}

/** The outcome of an operation as seen by its client. */
export type Ending<Output> =
  | { readonly kind: 'answered'; readonly output: Output }
  /** The operation did not happen and is omitted from the history. */
  | { readonly kind: 'not-applied' }
  /** The operation may have happened, or may still happen. */
  | { readonly kind: 'unknown' };

/** Interprets the log entries of one kind of history. Both methods throw `HistoryFormatError`. */
export interface Vocabulary<Input, Output> {
  /** The operation of entries that have no `:f`. By default such entries are refused. */
  readonly defaultFunction?: string;
  input(invocation: HistoryLine): Input;
  ending(input: Input, completion: HistoryLine): Ending<Output>;
}

interface Open<Input> {
  readonly invocation: HistoryLine;
  readonly input: Input;
}

/**
 * Parses an operation log and pairs calls with responses. An operation without a response stays pending forever. Throws
 * `HistoryFormatError`.
 */
export function readHistory<Input, Output>(
  text: string,
  vocabulary: Vocabulary<Input, Output>,
): History<Input, Output> {
  const operations: Operation<Input, Output>[] = [];
  const annotations: Annotation[] = [];
  const open = new Map<number | string, Open<Input>>();
  const add = (
    { invocation, input }: Open<Input>,
    end: Partial<Pick<Operation<Input, Output>, 'output' | 'return'>>,
  ): void => {
    operations.push({
      client: invocation.process,
      input,
      output: undefined,
      call: placeOf(invocation),
      return: Infinity,
      ...end,
    });
  };
  const lines = readHistoryLines(text, vocabulary.defaultFunction);
  // A fault injector may have any name if it only logs `info` entries.
  const clientNames = new Set(lines.filter(({ type }) => type !== 'info').map(({ process }) => process));
  for (const line of lines) {
    const { process } = line;
    if (typeof process === 'string' && (isNemesis(process) || !clientNames.has(process))) {
      annotations.push({ lane: process, text: `${line.f} (${line.type})`, from: placeOf(line) });
    } else if (line.type === 'invoke') {
      const busy = open.get(process);
      if (busy !== undefined)
        throw wrong(line, `process ${process} still has a pending call from line ${busy.invocation.line}`);
      open.set(process, { invocation: line, input: vocabulary.input(line) });
    } else {
      const call = open.get(process);
      if (call === undefined && line.type === 'info') {
        annotations.push({ lane: `process ${process}`, text: `${line.f} (info)`, from: placeOf(line) });
        continue;
      }
      if (call === undefined) throw wrong(line, `process ${process} has a response without a call`);
      if (call.invocation.f !== line.f)
        throw wrong(
          line,
          `:${line.f} does not match the :${call.invocation.f} invoked on line ${call.invocation.line}`,
        );
      open.delete(process);
      const ending = vocabulary.ending(call.input, line);
      if (ending.kind === 'answered') add(call, { output: ending.output, return: placeOf(line) });
      else if (ending.kind === 'unknown') add(call, {});
    }
  }
  for (const call of open.values()) add(call, {});
  if (lines.length === 0) throw new HistoryFormatError(0, 'the file contains no operations');
  return { operations: operations.sort((a, b) => a.call - b.call), annotations };
}

const placeOf = (line: HistoryLine): number => line.at ?? line.line;

const wrong = (line: HistoryLine, message: string): HistoryFormatError => new HistoryFormatError(line.line, message);
