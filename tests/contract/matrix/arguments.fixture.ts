/** The column `arguments`. Its checks follow from the declared parameters of a method. */
import { expect } from 'vitest';
import type { ArgumentsCell, Tools } from './cells.fixture.ts';
import type { PublicMethod } from './public-methods.fixture.ts';

/** The options of listings and bulk changes that select nothing. Any other must refuse undefined. */
const NOT_FILTERS = new Set([
  ...['limit', 'cursor', 'after', 'from', 'reverse', 'follow', 'valueMaxBytes', 'pageSize', 'keysOnly', 'countOnly'],
  ...[
    'order',
    'orderBy',
    'sortBy',
    'intervalMs',
    'revision',
    'serializable',
    'consistency',
    'session',
    'answers',
    'tx',
  ],
  ...[
    'signal',
    'timeoutMs',
    'waitMaxMs',
    'onProgress',
    'onSkipped',
    'afterUndone',
    'calls',
    'outOfOrder',
    'copies',
    'waitForDisk',
    'waitForPeers',
  ],
]);
const UNKNOWN = { noSuchOption: 1 };

/** Returns the message of the refusal, or a description of what happened instead. */
async function refusalOf(call: () => unknown): Promise<string> {
  try {
    // A refusal needs no I/O, and a call that was accepted may never end.
    await Promise.race([call(), new Promise((resolve) => setTimeout(resolve, 200).unref())]);
    return 'accepted';
  } catch (error) {
    return String(error);
  }
}

/** Rejects if the method breaks the rule. */
export async function verifyArguments(
  method: PublicMethod,
  cell: ArgumentsCell,
  tools: Tools,
  subject?: object,
): Promise<void> {
  const { parameters, isVariadic } = method;
  const callWith = (index: number, argument: unknown): Promise<string> => {
    const before = parameters.slice(0, index).map(({ isOptions }) => (isOptions ? {} : 'x'));
    const call = (): unknown => Reflect.apply(Reflect.get(subject!, method.name), subject, [...before, argument]);
    return refusalOf(cell.call === undefined ? call : () => cell.call!(argument as never, tools));
  };
  if (cell.call !== undefined) return expect(await callWith(0, UNKNOWN)).toContain('noSuchOption');
  if (!isVariadic) expect(await callWith(parameters.length, UNKNOWN), 'surplus options').toContain('noSuchOption');
  for (const [index, { name, isOptions, isOptional }] of parameters.entries()) {
    if (!isOptions) {
      if (isOptional && cell.mayBeUndefined?.[name] === undefined)
        expect(await callWith(index, undefined), name).toContain('is undefined: pass a value');
      continue;
    }
    const refusal = await callWith(index, UNKNOWN);
    expect(refusal, name).toContain('noSuchOption');
    if (!cell.selects) continue;
    const names = /valid names are (.*)$/.exec(refusal)![1]!.split(', ');
    for (const filter of names.filter((each) => !NOT_FILTERS.has(each) && cell.mayBeUndefined?.[each] === undefined))
      expect(await callWith(index, { [filter]: undefined }), filter).toContain(`the filter "${filter}" is undefined`);
  }
}
