import type { Fence } from '@quorate/engines';

interface Store {
  read(outbox: string, position: number, limit: number, under: Fence): Promise<{ position: number; body: string }[]>;
  remove(outbox: string, positions: readonly number[]): Promise<void>;
  park(outbox: string, position: number, holdsKey: boolean, why: string, under: Fence): Promise<void>;
}

/** What a relay asks, so that a test can choose the moments. */
export const outboxStoreOf = ({ engine }: { readonly engine: object }): Store =>
  (engine as { outboxes: Store }).outboxes;
