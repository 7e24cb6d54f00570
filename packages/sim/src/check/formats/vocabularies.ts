import type { KvInput, KvOutput } from '../models/kv.ts';
import type { RegisterInput, RegisterOutput, RegisterValue } from '../models/register.ts';
import { type Edn, isVector, Keyword, Symbolic } from './edn.ts';
import { HistoryFormatError } from './history-format-error.ts';
import type { HistoryLine } from './history-lines.ts';
import type { Ending, Vocabulary } from './read-history.ts';

/**
 * Register operations: `:read nil`, `:write 3` and `:cas [1 2]`. With several registers (`jepsen.independent`), each
 * value is paired with its key: `:read [8 nil]`, `:write [8 3]`, `:cas [8 [1 2]]`. A `:key` field works too.
 *
 * `:fail` only means that the operation did not happen. It implies nothing about the register's value, because the
 * client may have failed to connect.
 */
export const registerVocabulary: Vocabulary<RegisterInput, RegisterOutput> = {
  input(line) {
    const { key, value } = keyed(line);
    switch (line.f) {
      case 'read':
        return { kind: 'read', ...key };
      case 'write':
        return { kind: 'write', value: registerValue(line, value), ...key };
      case 'cas': {
        if (!isVector(value) || value.length !== 2) throw wrong(line, ':cas needs [from to]');
        return { kind: 'cas', from: registerValue(line, value[0]), to: registerValue(line, value[1]), ...key };
      }
      default:
        throw wrong(line, `:${line.f} is not a register operation: expected :read, :write or :cas`);
    }
  },
  ending(input, line): Ending<RegisterOutput> {
    if (line.type !== 'ok') return withoutAnswer(line);
    if (input.kind === 'write') return { kind: 'answered', output: { kind: 'written' } };
    if (input.kind === 'cas') return { kind: 'answered', output: { kind: 'cas', swapped: true } };
    const value = input.key === undefined ? line.value : keyed(line).value;
    return { kind: 'answered', output: { kind: 'read', value: registerValue(line, value) } };
  },
};

/**
 * Splits a `[key value]` pair. Registers never hold vectors, so any pair is keyed, except the `[from to]` of a `:cas`.
 */
function keyed(line: HistoryLine): { readonly key?: { readonly key: string }; readonly value: Edn | undefined } {
  const { f, value } = line;
  if (!isVector(value) || value.length !== 2 || (f === 'cas' && !isVector(value[1]))) {
    const hasKey = line.key !== undefined && line.key !== null;
    return hasKey ? { key: { key: String(registerValue(line, line.key)) }, value } : { value };
  }
  return { key: { key: String(registerValue(line, value[0])) }, value: value[1] };
}

function registerValue(line: HistoryLine, value: Edn | undefined): RegisterValue {
  if (value === null) return undefined;
  if (typeof value === 'number' || typeof value === 'string') return value;
  if (value instanceof Keyword) return `:${value.name}`;
  if (value instanceof Symbolic) return value.name;
  throw wrong(line, `:${line.f} needs a number, a string or nil`);
}

/**
 * Key-value operations on strings: `:get`, `:put` and `:append`, each with a `:key`. Reading nil means that the key is
 * missing.
 */
export const kvVocabulary: Vocabulary<KvInput, KvOutput> = {
  input(line) {
    const { f } = line;
    if (f !== 'get' && f !== 'put' && f !== 'append')
      throw wrong(line, `:${f} is not a key-value operation: expected :get, :put or :append`);
    const key = text(line, 'key');
    return f === 'get' ? { kind: f, key } : { kind: f, key, value: text(line, 'value') };
  },
  ending(input, line): Ending<KvOutput> {
    if (line.type !== 'ok') return withoutAnswer(line);
    if (input.kind !== 'get') return { kind: 'answered', output: { kind: 'done' } };
    if (line.value === undefined) throw wrong(line, ':get needs a :value: record a missing key as nil, null or ""');
    return { kind: 'answered', output: { kind: 'value', value: line.value === null ? '' : text(line, 'value') } };
  },
};

function text(line: HistoryLine, name: 'key' | 'value'): string {
  const value = line[name];
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return String(value);
  throw wrong(line, `:${line.f} needs a string as :${name}`);
}

/**
 * Classifies an unsuccessful operation. `:fail` is definite unless its value names a timeout, whose outcome is unknown.
 */
function withoutAnswer(line: HistoryLine): Ending<never> {
  const timedOut = line.value instanceof Keyword && /time/.test(line.value.name);
  return { kind: line.type === 'fail' && !timedOut ? 'not-applied' : 'unknown' };
}

const wrong = (line: HistoryLine, message: string): HistoryFormatError => new HistoryFormatError(line.line, message);
