import type { MemberReport } from './live/cluster-view.ts';
import type { DataProcessReport } from './live/data-view.ts';

/** @deprecated Use {@link MemberReport}. */
export type SaidByMember = MemberReport;

/** @deprecated Use {@link DataProcessReport}. */
export type SaidOfData = DataProcessReport;
