import type { Annotation } from '../formats/read-history.ts';
import type { Operation } from '../operation.ts';
import { layOut } from './layout.ts';
import { drawPart } from './svg.ts';

export interface Sketch {
  /** The operations, with request and response as display text. */
  readonly operations: readonly Operation<string, string>[];
  /** The index of the operation to highlight as wrong. */
  readonly marked?: number | undefined;
  /** Events shown above the clients, such as faults. */
  readonly annotations?: readonly Annotation[];
  /** Formats `call` and `return` times. Default: the plain number. */
  readonly describeTime?: (time: number) => string;
}

/**
 * Draws an unchecked history as HTML, for example the calls around one moment of a run. The page must include
 * `HISTORY_STYLE`. Each box has its operation's index in `data-operation`.
 */
export function drawOperations({ operations, marked, annotations = [], describeTime = String }: Sketch): string {
  const all = operations.map((_, index) => index);
  const part = { name: '', verdict: 'unknown', operations: all, steps: 0, longest: [], refused: marked } as const;
  const label = (index: number): string => {
    const { input, output } = operations[index]!;
    return output === undefined ? input : `${input} → ${output}`;
  };
  const details = (index: number): string => {
    const { client, call, return: end } = operations[index]!;
    const ended = end === Number.POSITIVE_INFINITY ? 'no response' : `returned at ${describeTime(end)}`;
    return `${label(index)}\nclient ${client}, called at ${describeTime(call)}, ${ended}`;
  };
  const drawing = { layout: layOut(operations, part), annotations, refused: marked, label, details };
  return `<div class="scroll">${drawPart(drawing)}</div>`;
}
