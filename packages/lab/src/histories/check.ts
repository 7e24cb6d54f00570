/** Parses a register or key-value history, checks it for linearizability, and draws it. */
import {
  type CheckProgress,
  checkHistory,
  drawHistory,
  type History,
  HistoryFormatError,
  kvModel,
  kvVocabulary,
  type Model,
  readHistory,
  registerModel,
  registerVocabulary,
  type Verdict,
} from '@quorate/sim/check';

/** The search's memory limit: 512 MiB, because a browser tab gets less memory than a Node.js process. */
const BYTES_MAX = 1 << 29;
/** A malformed line is truncated to this many characters in the error. */
const LINE_MAX = 200;

export interface CheckOutcome {
  readonly verdict: Verdict;
  readonly of: string;
  readonly operations: number;
  /** The first operation that no order explains, if there is one. */
  readonly refused: string | undefined;
  /** The diagram. It needs `HISTORY_STYLE` and `attendHistory`. */
  readonly html: string;
}

export type Progress = { readonly operations: number } & CheckProgress;

interface Readable {
  check(onProgress: (progress: Progress) => void): CheckOutcome;
}

const readRegister = (text: string): Readable =>
  readable('a register', readHistory(text, registerVocabulary), registerModel);
const readKeys = (text: string): Readable => readable('a key-value store', readHistory(text, kvVocabulary), kvModel);

/** Checks a history. Throws an error that names the line if the text cannot be parsed. */
export function check(text: string, onProgress: (progress: Progress) => void = () => {}): CheckOutcome {
  return read(text).check(onProgress);
}

function read(text: string): Readable {
  const looksLikeKeys = /[:"](?:get|put|append)\b/.test(text.slice(0, 100_000));
  const [likely, other] = looksLikeKeys ? [readKeys, readRegister] : [readRegister, readKeys];
  try {
    return likely(text);
  } catch (error) {
    if (!(error instanceof HistoryFormatError)) throw error;
    try {
      return other(text);
    } catch {
      throw new Error(described(error, text));
    }
  }
}

function described({ line, message }: HistoryFormatError, text: string): string {
  if (line === 0) return message;
  const shown = text.split('\n', line).at(-1)!.trim().slice(0, LINE_MAX);
  return `line ${line}: ${message}\n${shown}`;
}

function readable<Input, Output, State>(
  of: string,
  { operations, annotations }: History<Input, Output>,
  model: Model<Input, Output, State>,
): Readable {
  return {
    check(onProgress) {
      const result = checkHistory(operations, model, {
        bytesMax: BYTES_MAX,
        onProgress: (progress) => onProgress({ operations: operations.length, ...progress }),
      });
      const index = result.parts.find(({ verdict }) => verdict === 'illegal')?.refused;
      const refused = index === undefined ? undefined : operations[index]!;
      return {
        verdict: result.verdict,
        of,
        operations: operations.length,
        refused: refused && `${model.describeOperation(refused.input, refused.output)} of client ${refused.client}`,
        html: drawHistory({
          history: operations,
          model,
          result,
          annotations,
          describeTime: (line) => `line ${Math.floor(line)}`,
        }),
      };
    },
  };
}
