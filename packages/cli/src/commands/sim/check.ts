/** `quorate check`: checks recorded histories for linearizability or for transaction anomalies. */
import { readFile, writeFile } from 'node:fs/promises';
import { checkDecoded, decodeText } from '@quorate/env/node';
import {
  type CheckResult,
  checkHistory,
  HistoryFormatError,
  kvModel,
  kvVocabulary,
  type Model,
  readHistory,
  registerModel,
  registerVocabulary,
  renderHistory,
  type Verdict,
  type Vocabulary,
} from '@quorate/sim/check';
import { reportBank, reportListAppend } from './check-transactions.ts';

export const MODELS: readonly string[] = ['register', 'kv', 'list-append', 'bank'];

/** Default time limit per file. */
const TIMEOUT_SECONDS = 60;

export interface CheckCommandOptions {
  /** One of `MODELS`. */
  readonly model: string;
  /** For `list-append`. Default: `strict-serializable`. */
  readonly consistency?: 'strict-serializable' | 'serializable' | undefined;
  /** File for a visualisation of the first non-linearizable history, or else of the first history. */
  readonly html?: string | undefined;
  /** Time limit per file. Default: 60. */
  readonly timeoutSeconds?: number | undefined;
}

/** Receives output lines, without a trailing newline. */
interface CheckOutput {
  out(line: string): void;
  err(line: string): void;
}

/**
 * Resolves with the exit status: 1 if any history is invalid, otherwise 2 if any is unknown or unreadable,
 * otherwise 0.
 */
export async function runCheck(
  files: readonly string[],
  options: CheckCommandOptions,
  io: CheckOutput,
): Promise<number> {
  const timeoutSeconds = options.timeoutSeconds ?? TIMEOUT_SECONDS;
  const problem = misuse(files, options, timeoutSeconds);
  if (problem !== undefined) {
    io.err(`quorate check: ${problem}`);
    return 2;
  }
  if (isTransactional(options.model)) return checkTransactions(files, options, io);
  const checked: Checked[] = [];
  for (const file of files) {
    const one = await checkFile(file, options.model as ModelName, timeoutSeconds);
    if ('problem' in one) io.err(one.problem);
    else io.out(lineOf(one, timeoutSeconds));
    checked.push(one);
  }
  const wasDrawn = options.html === undefined || (await draw(options.html, checked, io));
  const statuses = checked.map((one) => ('problem' in one ? 2 : STATUS[one.result.verdict]));
  if (statuses.includes(1)) return 1;
  return statuses.includes(2) || !wasDrawn ? 2 : 0;
}

const isTransactional = (model: string): boolean => model === 'list-append' || model === 'bank';

async function checkTransactions(
  files: readonly string[],
  options: CheckCommandOptions,
  io: CheckOutput,
): Promise<number> {
  const statuses = new Set<number>();
  for (const file of files) {
    try {
      const text = await load(file);
      const { valid, lines } =
        options.model === 'bank' ? reportBank(file, text) : reportListAppend(file, text, options);
      for (const line of lines) io.out(line);
      if (!valid) statuses.add(1);
    } catch (error) {
      io.err(describeUnreadable(file, options.model, error));
      statuses.add(2);
    }
  }
  return statuses.has(1) ? 1 : statuses.has(2) ? 2 : 0;
}

const STATUS: Readonly<Record<Verdict, number>> = { linearizable: 0, illegal: 1, unknown: 2 };
const WORDS: Readonly<Record<Verdict, string>> = {
  linearizable: 'linearizable',
  illegal: 'not linearizable',
  unknown: 'unknown',
};

type ModelName = 'register' | 'kv';

interface Judged {
  readonly file: string;
  readonly operations: number;
  readonly result: CheckResult;
  readonly milliseconds: number;
  /** The operation that no linearization can explain. */
  readonly refused: string | undefined;
  render(): string;
}
type Checked = Judged | { readonly problem: string };

function misuse(
  files: readonly string[],
  { model, html, consistency }: CheckCommandOptions,
  timeoutSeconds: number,
): string | undefined {
  if (!MODELS.includes(model)) return `--model: expected one of ${MODELS.join(', ')}, got ${model}`;
  if (html !== undefined && isTransactional(model)) return `--html: not available for the model ${model}`;
  if (consistency !== undefined && model !== 'list-append')
    return '--consistency: applies only to the model list-append';
  if (files.length === 0) return 'expected one or more files with histories';
  if (!(timeoutSeconds > 0)) return `--timeout: expected a positive number of seconds, got ${timeoutSeconds}`;
  return undefined;
}

/** The checkers only compare values, so any single-byte encoding gives the same verdict. */
const load = async (file: string): Promise<string> => checkDecoded(decodeText(await readFile(file)));

async function checkFile(file: string, model: ModelName, timeoutSeconds: number): Promise<Checked> {
  try {
    const text = await load(file);
    return model === 'register'
      ? judge(file, text, registerVocabulary, registerModel, timeoutSeconds)
      : judge(file, text, kvVocabulary, kvModel, timeoutSeconds);
  } catch (error) {
    return { problem: describeUnreadable(file, model, error) };
  }
}

/** Whatever the error, a history that could not be checked is reported as unreadable, never as invalid. */
function describeUnreadable(file: string, model: string, error: unknown): string {
  if (error instanceof HistoryFormatError) {
    const place = error.line === 0 ? file : `${file}:${error.line}`;
    return `${place}: unreadable as a ${model} history: ${error.message}`;
  }
  const { code, message } = error as NodeJS.ErrnoException;
  return `${file}: unreadable: ${code === 'ENOENT' ? 'no such file' : code === 'EISDIR' ? 'a directory' : message}`;
}

function judge<Input, Output, State>(
  file: string,
  text: string,
  vocabulary: Vocabulary<Input, Output>,
  model: Model<Input, Output, State>,
  timeoutSeconds: number,
): Judged {
  const start = performance.now();
  const { operations: history, annotations } = readHistory(text, vocabulary);
  if (history.length === 0)
    throw new HistoryFormatError(0, 'there is nothing to check: every client operation failed, or there are none');
  const result = checkHistory(history, model, { stop: () => performance.now() - start > timeoutSeconds * 1000 });
  const milliseconds = performance.now() - start;
  const index = result.parts.find((part) => part.verdict === 'illegal')?.refused;
  const operation = index === undefined ? undefined : history[index];
  const refused =
    operation &&
    `${model.describeOperation(operation.input, operation.output)} (lines ${Math.floor(operation.call)} to ${Math.floor(operation.return)})`;
  const render = (): string =>
    renderHistory({
      title: file,
      history,
      model,
      result,
      annotations,
      describeTime: (line) => `line ${Math.floor(line)}`,
    });
  return { file, operations: history.length, result, milliseconds, refused, render };
}

function lineOf({ file, operations, result, milliseconds, refused }: Judged, timeoutSeconds: number): string {
  const because =
    refused !== undefined
      ? `; refused: ${refused}`
      : result.verdict === 'unknown'
        ? milliseconds > timeoutSeconds * 1000
          ? `; gave up after ${timeoutSeconds} s, try a longer --timeout`
          : '; out of memory for the search'
        : '';
  return `${file}: ${WORDS[result.verdict]}, ${operations} operations, ${Math.ceil(milliseconds)} ms${because}`;
}

async function draw(target: string, checked: readonly Checked[], io: CheckOutput): Promise<boolean> {
  const judged = checked.filter((one): one is Judged => !('problem' in one));
  const shown =
    judged.find((one) => one.result.verdict === 'illegal') ??
    judged.find((one) => one.result.verdict === 'unknown') ??
    judged[0];
  if (shown === undefined) return false;
  try {
    await writeFile(target, shown.render());
  } catch (error) {
    io.err(`${target}: cannot write the visualisation: ${(error as Error).message}`);
    return false;
  }
  io.out(`${target}: visualisation of ${shown.file}`);
  return true;
}
