/** Reads a recorded history, whichever of the two it is, judges it, and draws it. */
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

/** What the search may keep in memory: a page gets less than a process. */
const BYTES_MAX = 1 << 29;
/** Of a line that cannot be read, so much is shown. */
const LINE_MAX = 200;

export interface Judged {
  readonly verdict: Verdict;
  readonly of: string;
  readonly operations: number;
  /** The operation that no order explains. */
  readonly refused: string | undefined;
  /** For `HISTORY_STYLE` and `attendHistory`. */
  readonly html: string;
}

export type Progress = { readonly operations: number } & CheckProgress;

interface Readable {
  judge(onProgress: (progress: Progress) => void): Judged;
}

const readRegister = (text: string): Readable =>
  readable('a register', readHistory(text, registerVocabulary), registerModel);
const readKeys = (text: string): Readable =>
  readable('keys and their values', readHistory(text, kvVocabulary), kvModel);

/** Throws an error that says which line cannot be read, and why. */
export function judge(text: string, onProgress: (progress: Progress) => void = () => {}): Judged {
  return read(text).judge(onProgress);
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
    judge(onProgress) {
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
