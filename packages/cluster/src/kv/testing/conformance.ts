import { basicCases } from './basic-cases.ts';
import type { KvConformanceCase } from './case.ts';
import { transactionCases } from './transaction-cases.ts';

/**
 * The behaviour that every `KvStore` must have, tested through the API. It runs in real or virtual time.
 *
 * @example
 * for (const { name, run } of kvConformance) test(name, () => run({ env, store }));
 */
export const kvConformance: readonly KvConformanceCase[] = [...basicCases, ...transactionCases];
