export { BankWorkload, type BankWorkloadOptions, type RecordedBankTransaction } from './bank-workload.ts';
export type { KvConformanceCase, KvSubject } from './case.ts';
export { kvConformance } from './conformance.ts';
export {
  ListAppendWorkload,
  type ListAppendWorkloadOptions,
  type RecordedListStep,
  type RecordedListTransaction,
} from './list-append-workload.ts';
export type { RecordedCall } from './recorder.ts';
