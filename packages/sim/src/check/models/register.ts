import { ILLEGAL, type Model } from '../model.ts';
import { partitionByKey } from '../partition.ts';

/** A register value as printed in the history. Undefined means that the register is empty. */
export type RegisterValue = number | string | undefined;
export type RegisterInput = (
  | { readonly kind: 'read' }
  | { readonly kind: 'write'; readonly value: RegisterValue }
  | { readonly kind: 'cas'; readonly from: RegisterValue; readonly to: RegisterValue }
) & {
  /** Identifies the register if there are several. */
  readonly key?: string;
};
export type RegisterOutput =
  | { readonly kind: 'read'; readonly value: RegisterValue }
  | { readonly kind: 'written' }
  /** `swapped: false`: the register did not hold `from`. */
  | { readonly kind: 'cas'; readonly swapped: boolean };

const show = (value: RegisterValue): string => (value === undefined ? 'nothing' : String(value));

/** Initially empty registers with read, write and compare-and-set, as in Jepsen's etcd tests. Partitioned by key. */
export const registerModel: Model<RegisterInput, RegisterOutput, RegisterValue> = {
  name: 'register',
  initial: undefined,
  step(state, input, output) {
    switch (input.kind) {
      case 'read':
        return output === undefined || (output.kind === 'read' && output.value === state) ? state : ILLEGAL;
      case 'write':
        return input.value;
      case 'cas': {
        const swapped = input.from === state;
        if (output !== undefined && (output.kind !== 'cas' || output.swapped !== swapped)) return ILLEGAL;
        return swapped ? input.to : state;
      }
    }
  },
  identity: (state) => `${typeof state}:${state}`,
  isRead: (input, output) => input.kind === 'read' || (output?.kind === 'cas' && !output.swapped),
  partition: (operations) =>
    partitionByKey(operations, ({ key }) => (key === undefined ? 'all operations' : `register ${key}`)),
  describeOperation(input, output) {
    const of = input.key === undefined ? '' : ` ${input.key}:`;
    switch (input.kind) {
      case 'read':
        return `read${of} → ${output?.kind === 'read' ? show(output.value) : '?'}`;
      case 'write':
        return `write${of} ${show(input.value)}${output === undefined ? ' → ?' : ''}`;
      case 'cas': {
        const answer = output?.kind !== 'cas' ? '?' : output.swapped ? 'yes' : 'no';
        return `cas${of} ${show(input.from)} to ${show(input.to)} → ${answer}`;
      }
    }
  },
  describeState: show,
};
