import { binaryFromBytes, bytesFromBinary, withoutStack } from '@quorate/patterns/base';
import type { StoredVersion } from '../core/machine/keys/stored-version.ts';
import { Kind } from '../protocol/codec/kinds.ts';
import { CoreError } from '../protocol/errors.ts';
import { coreError } from '../protocol/messages.ts';
import type { AddRequest, AddResponse } from '../protocol/requests.ts';
import type { CommandDefinition } from './command.ts';

/** The length of the longest safe integer, `-9007199254740991`. */
const NUMBER_BYTES_MAX = 17;

export const add: CommandDefinition<AddRequest, AddResponse> = {
  kind: 'add',
  code: Kind.add,
  since: 2,
  fromClients: true,
  whenCorrupt: 'refused',
  answer: {
    kind: 'add',
    code: Kind.add,
    isSmall: true,
    write: (writer, answer) => writer.int(answer.value),
    read: (reader, revision) => ({ kind: 'add', revision, value: reader.int() }),
  },
  write(writer, { key, by }) {
    writer.bytes(key);
    writer.int(by);
  },
  read: (reader) => ({ kind: 'add', key: reader.bytes(), by: reader.int() }),
  check({ key, by }) {
    if (key.length === 0) return coreError('key-empty');
    return Number.isSafeInteger(by) ? undefined : refusal(`expected a whole number to add, not ${String(by)}`);
  },
  needsSpace: () => true,
  /** Stores the number as decimal text, so that any client can read or overwrite it. The key keeps its lease. */
  apply({ space }, request) {
    const key = binaryFromBytes(request.key);
    const present = space.at(key);
    const before = present === undefined ? 0 : numberIn(present);
    if (before === undefined) return refusal('the value of this key is no whole number: put one, or delete the key');
    const value = before + request.by;
    if (!Number.isSafeInteger(value)) return refusal(`${before} and ${request.by} are more than 2^53 − 1 together`);
    const bytes = bytesFromBinary(String(value));
    const { revision } = space.put(key, { bytes, start: 0, length: bytes.length }, present?.lease ?? 0);
    space.commit();
    return { kind: 'add', revision, value };
  },
};

/** Parses the value as an integer in canonical form. Returns `undefined` for other text, such as `007`. */
function numberIn({ slab, start, length }: StoredVersion): number | undefined {
  if (length > NUMBER_BYTES_MAX) return undefined;
  const text = binaryFromBytes(slab.bytes, start, start + length);
  const number = Number(text);
  return Number.isSafeInteger(number) && String(number) === text ? number : undefined;
}

function refusal(message: string): CoreError {
  return withoutStack(() => new CoreError('invalid-request', `add: ${message}`));
}
