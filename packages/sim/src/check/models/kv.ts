import { ILLEGAL, type Model } from '../model.ts';
import { partitionByKey } from '../partition.ts';

export type KvInput =
  | { readonly kind: 'get'; readonly key: string }
  | { readonly kind: 'put'; readonly key: string; readonly value: string }
  | { readonly kind: 'append'; readonly key: string; readonly value: string };
export type KvOutput = { readonly kind: 'value'; readonly value: string } | { readonly kind: 'done' };

/** Only this many trailing characters of a value are displayed. */
const SHOWN_CHARACTERS = 60;

const show = (value: string): string =>
  JSON.stringify(value.length > SHOWN_CHARACTERS ? `…${value.slice(-SHOWN_CHARACTERS)}` : value);

/** A string key-value store with get, put and append, partitioned by key. A missing key reads as the empty string. */
export const kvModel: Model<KvInput, KvOutput, string> = {
  name: 'kv',
  initial: '',
  step(state, input, output) {
    switch (input.kind) {
      case 'get':
        return output === undefined || (output.kind === 'value' && output.value === state) ? state : ILLEGAL;
      case 'put':
        return input.value;
      case 'append':
        return state + input.value;
    }
  },
  identity: (state) => state,
  isRead: (input) => input.kind === 'get',
  partition: (operations) => partitionByKey(operations, (input) => input.key),
  describeOperation(input, output) {
    if (input.kind === 'get') return `get ${input.key} → ${output?.kind === 'value' ? show(output.value) : '?'}`;
    return `${input.kind} ${input.key} ${show(input.value)}${output === undefined ? ' → ?' : ''}`;
  },
  describeState: show,
};
