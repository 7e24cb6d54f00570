/**
 * Compares CRDT counters, sets and maps with `yjs` and `@automerge/automerge`, which keep a document's whole history.
 */
import { changeBytes, localChanges, memory, merged, remoteChanges, type Subject, savedBytes } from './replica-rows.ts';
import { counters, maps, sets } from './replicas.ts';
import type { Rows } from './row.ts';

const counter = (changes: number): Subject => ({
  label: 'counter',
  libraries: counters,
  changes,
  sameWhenConcurrent: true,
});
const set = (changes: number): Subject => ({ label: 'set', libraries: sets, changes, sameWhenConcurrent: true });
const map = (changes: number): Subject => ({ label: 'map', libraries: maps, changes, sameWhenConcurrent: true });

/** The number of changes in rows that apply them individually. Each takes Automerge milliseconds. */
const FEW = 100;
const MANY = 1_000;
const HELD = 10_000;

export const rows: Rows = [
  () => localChanges(counter(FEW)),
  () => remoteChanges(counter(FEW)),
  () => merged(counter(FEW)),
  () => savedBytes(counter(FEW)),
  ...[set, map].flatMap((subject) => [
    () => localChanges(subject(FEW)),
    () => remoteChanges(subject(FEW)),
    () => merged(subject(MANY)),
    () => changeBytes(subject(FEW)),
    () => savedBytes(subject(MANY)),
    () => memory(subject(HELD)),
  ]),
];
