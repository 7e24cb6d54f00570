export { type CheckOptions, type CheckProgress, type CheckResult, checkHistory } from './check-history.ts';
export { HistoryFormatError } from './formats/history-format-error.ts';
export type { HistoryLine } from './formats/history-lines.ts';
export { type Annotation, type Ending, type History, readHistory, type Vocabulary } from './formats/read-history.ts';
export { readBankHistory, readListAppendHistory } from './formats/transaction-histories.ts';
export { kvVocabulary, registerVocabulary } from './formats/vocabularies.ts';
export { ILLEGAL, type Model, type Part } from './model.ts';
export { type KvInput, type KvOutput, kvModel } from './models/kv.ts';
export { type RegisterInput, type RegisterOutput, type RegisterValue, registerModel } from './models/register.ts';
export type { Operation, Verdict } from './operation.ts';
export type { PartResult } from './part-run.ts';
export { partitionByKey, partitionByTouchedKeys } from './partition.ts';
export { attendHistory, type PictureRoot } from './picture/attend.ts';
export { drawOperations, type Sketch } from './picture/draw-operations.ts';
export { drawHistory, type Picture, renderHistory } from './picture/render-history.ts';
export { HISTORY_STYLE } from './picture/style.ts';
export type {
  Anomaly,
  AnomalyKind,
  CycleKind,
  Dependency,
  DependencyKind,
  TransactionCheckResult,
} from './transactions/anomalies.ts';
export { type BankCheckOptions, checkBank } from './transactions/bank.ts';
export { explainAnomalies } from './transactions/explain.ts';
export type {
  BankTransaction,
  ListAppendTransaction,
  ListOperation,
  RecordedTransaction,
} from './transactions/history.ts';
export { checkListAppend, type ListAppendCheckOptions } from './transactions/list-append.ts';
